/** Identifies a real server in the IPVS table by the key of its service and its own key. */
export function formatEntry(service: string, realServer: string): string {
  return `${service} ${realServer}`;
}

export function serviceOfEntry(entry: string): string {
  return entry.slice(0, entry.lastIndexOf(' '));
}
