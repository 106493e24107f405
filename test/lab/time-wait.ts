import type { LabHost } from './host.ts';

/**
 * For a NAT server behind several VIPs, if a test counts its clients exactly. A client may use one port for two VIPs,
 * which is the same connection to the server. In TIME_WAIT the server may reject the SYN, and IPVS then schedules the
 * repeated one as another client.
 */
export function disableTimeWait(server: LabHost): Promise<void> {
  return server.sysctl({ 'net/ipv4/tcp_max_tw_buckets': 0 });
}
