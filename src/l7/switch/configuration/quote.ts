/**
 * Embeds user text in an HAProxy sample expression. It is encoded in base64, so that no character can terminate a word,
 * a condition or a line. A plain `}` would terminate a condition even inside quotes.
 */
export function toSampleExpression(text: string): string {
  return `str(${toBase64(text)}),b64dec`;
}

export function toBase64(text: string): string {
  return Buffer.from(text, 'utf8').toString('base64');
}
