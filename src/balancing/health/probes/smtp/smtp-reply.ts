/**
 * Reads SMTP replies (RFC 5321, section 4.2): lines of a code and a text, all but the last with "-" after the code. Of
 * the texts, only the keyword STARTTLS matters.
 */
const maxLineLength = 1024;
const maxLines = 100;

export type SmtpReply =
  | { readonly kind: 'reading' }
  | { readonly kind: 'malformed' }
  | { readonly kind: 'reply'; readonly code: number; readonly hasStartTls: boolean };

export class SmtpReplyReader {
  #line = '';
  #lines = 0;
  #code: string | undefined;
  #hasStartTls = false;

  /**
   * Takes bytes up to the end of one reply. Trailing bytes are rejected, because a server sends nothing before the next
   * command, and injecting text before STARTTLS is a known attack (CVE-2011-0411).
   */
  push(bytes: Uint8Array): SmtpReply {
    for (const [index, byte] of bytes.entries()) {
      if (byte !== 0x0a) {
        if (this.#line.length >= maxLineLength) return { kind: 'malformed' };
        this.#line += String.fromCharCode(byte);
        continue;
      }
      const match = /^([2-5]\d\d)(?:([ -])(.*?))?\r?$/.exec(this.#line);
      this.#line = '';
      if (match === null || ++this.#lines > maxLines) return { kind: 'malformed' };
      const [, code, separator, text = ''] = match;
      if (this.#code !== undefined && this.#code !== code) return { kind: 'malformed' };
      this.#code = code;
      if (/^STARTTLS$/i.test(text.trim())) this.#hasStartTls = true;
      if (separator === '-') continue;
      if (index !== bytes.length - 1) return { kind: 'malformed' };
      const reply: SmtpReply = { kind: 'reply', code: Number(code), hasStartTls: this.#hasStartTls };
      this.#code = undefined;
      this.#lines = 0;
      this.#hasStartTls = false;
      return reply;
    }
    return { kind: 'reading' };
  }
}
