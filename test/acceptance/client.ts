import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

interface Response {
  readonly pod: string;
  /** The address that the pod saw. */
  readonly source: string;
  readonly ownAddress: string;
}

export const urlOf = (vip: string, port = 80): string => `http://${vip}:${port}/who`;

/** Sends 20 requests, each on a connection of its own. @throws Error if one fails */
export async function sample(vip: string, port = 80): Promise<readonly Response[]> {
  const responses: Response[] = [];
  while (responses.length < 20) {
    const signal = AbortSignal.timeout(10_000);
    const request = get(urlOf(vip, port), { agent: false, signal }).on('error', () => {});
    const [response] = (await once(request, 'response').catch((error: unknown) => {
      throw signal.aborted ? new Error(`${vip}:${port} did not respond within 10 s.`) : error;
    })) as [IncomingMessage];
    const ownAddress = response.socket.localAddress ?? '';
    const [pod = '', source = ''] = (await text(response)).split(' ');
    if (response.statusCode !== 200) throw new Error(`${vip}:${port} responded with ${response.statusCode}.`);
    responses.push({ pod, source, ownAddress });
  }
  return responses;
}

export const listDistinct = (responses: readonly Response[], field: keyof Response): string =>
  [...new Set(responses.map((response) => response[field]))].toSorted().join(', ');
