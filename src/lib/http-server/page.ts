/** What the HTTP server returns for one path, such as `/metrics`. */
export interface Page {
  /** Whether the page is served without authentication. Other pages require permission to `get` their path. */
  readonly isPublic: boolean;
  /** A long body is streamed in parts, which are generated while the response is sent. */
  respond(): PageResponse | Promise<PageResponse>;
}

export interface PageResponse {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | AsyncIterable<string>;
}

export const plainText = 'text/plain; charset=utf-8';
