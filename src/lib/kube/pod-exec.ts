import { createRequire } from 'node:module';
import type * as Undici from 'undici';
import { isRecord, type Timers } from '#base';
import { createConnector } from './connector.ts';
import type { CredentialSource } from './credentials.ts';
import { kubeErrorFromNetwork, kubeTimeout } from './kube-error.ts';

/** A program that runs once in a container, without input and without a terminal. */
export interface PodCommand {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly command: readonly string[];
  /** The time limit from the first packet until the program exits. */
  readonly timeoutMs: number;
  /** Gets the standard output as it arrives. The result then has none. */
  readonly onOutput?: ((chunk: Buffer) => void) | undefined;
  /** Closes the connection, and rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface PodCommandResult {
  readonly stdout: string;
  /** Undefined if the program exited with 0. Otherwise its standard error, or the reason why it did not start. */
  readonly failure: string | undefined;
}

/** The first byte of each message is its channel (k8s.io/apimachinery, pkg/util/remotecommand). */
const channels = { stdout: 1, stderr: 2, status: 3 } as const;
/** Version 5 only adds a way to close the input. */
const protocol = 'v4.channel.k8s.io';

/**
 * Runs a program in a pod, as `kubectl exec` does.
 * @throws KubeError; a WebSocket does not report why it was rejected
 */
export async function execInPod(
  credentials: CredentialSource,
  { namespace, pod, container, command, timeoutMs, onOutput, signal }: PodCommand,
  timers: Timers,
): Promise<PodCommandResult> {
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/exec`;
  const operation = `GET ${path}`;
  const query = new URLSearchParams({ container, stdout: 'true', stderr: 'true' });
  for (const word of command) query.append('command', word);
  const currentCredentials = await credentials.read(false);
  signal?.throwIfAborted();
  // undici is loaded only here, because it takes 7 MB of each process that loads it.
  const { Agent, WebSocket } = createRequire(import.meta.url)('undici') as typeof Undici;
  const connect: Undici.buildConnector.connector = (_, done) =>
    process.nextTick(done, null, createConnector(currentCredentials)());
  // The credential headers are added in the dispatcher. A WebSocket would join repeated `Impersonate-Group` headers
  // into one, and the API server would take the list for one group.
  const dispatcher = new Agent({ connect, allowH2: false }).compose(
    (dispatch) => (request, handler) =>
      dispatch(
        { ...request, headers: Object.assign({}, request.headers, currentCredentials.headers) },
        handler,
      ),
  );
  const url = `${currentCredentials.server.replace(/^http/, 'ws')}${path}?${query.toString()}`;
  const socket = new WebSocket(url, { protocols: [protocol], dispatcher });
  socket.binaryType = 'arraybuffer';
  const messages: Buffer[] = [];
  socket.addEventListener('message', ({ data }) => {
    if (!(data instanceof ArrayBuffer)) return;
    const message = Buffer.from(data);
    if (onOutput !== undefined && message[0] === channels.stdout) onOutput(message.subarray(1));
    else messages.push(message);
  });
  const { promise: closed, resolve, reject } = Promise.withResolvers<unknown>();
  socket.addEventListener('close', resolve);
  const cancel = timers.after(timeoutMs, () => reject(kubeTimeout(operation, timeoutMs)));
  const abort = (): void => reject(signal?.reason);
  signal?.addEventListener('abort', abort);
  try {
    await closed;
  } finally {
    signal?.removeEventListener('abort', abort);
    cancel();
    socket.close();
    await dispatcher.destroy();
  }
  const textOf = (channel: number): string =>
    Buffer.concat(
      messages.filter(([first]) => first === channel).map((message) => message.subarray(1)),
    ).toString();
  const status = parseStatus(textOf(channels.status));
  if (status === undefined)
    throw kubeErrorFromNetwork(operation, new Error('the connection was refused, or ended too early'));
  const failure = textOf(channels.stderr).trim() || String(status['message']);
  return { stdout: textOf(channels.stdout), failure: status['status'] === 'Success' ? undefined : failure };
}

function parseStatus(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const status: unknown = JSON.parse(text);
    return isRecord(status) ? status : undefined;
  } catch {
    return undefined;
  }
}
