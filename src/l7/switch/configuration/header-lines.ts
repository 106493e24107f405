/**
 * Returns an expression for the values of all lines of a request header, separated by commas. HAProxy fetches only one
 * line, so this reduces the whole header block.
 */
export function joinedHeaderExpression(name: string): string {
  const steps = [
    'req.hdrs',
    String.raw`regsub("(?:${name}:([^\r]*)|[^\r]*)\r\n","\1,",g)`,
    'regsub("[, ]+",", ",g)',
    'ltrim(", ")',
    'rtrim(", ")',
  ];
  return `'${steps.join(',')}'`;
}
