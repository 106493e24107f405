import { mkdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';

/** A Unix socket for commands to a running process. */
export interface ControlSocket {
  close(): Promise<void>;
}

/** One line without its line break, as a whole or in parts. */
export type ControlResponse = string | AsyncIterable<string>;

type PartConsumer = (text: string) => boolean;

/** A request and its response are one line each. A response can describe thousands of real servers. */
const maxRequestLength = 65_536;
const maxResponseLength = 64 * 1024 * 1024;
const timeoutMs = 5000;

export function controlSocketFile(folder: string): string {
  return join(folder, 'control.sock');
}

/**
 * Serves requests on `control.sock` in a directory. File permissions admit only root and this process's user. That
 * works on a host and in a container, without a network or an API server.
 * @param respond takes and returns one line
 * @throws Error from the system, or when another process listens there
 */
export async function openControlSocket(
  folder: string,
  respond: (line: string) => ControlResponse,
): Promise<ControlSocket> {
  const file = controlSocketFile(folder);
  makeFolder(folder);
  // A killed process leaves its socket file behind, which must be removed before listening.
  if (await hasListener(file)) throw new Error(`another process listens at ${file}`);
  rmSync(file, { force: true });
  const server = createServer((socket) => void serve(socket, respond));
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    // `listen` creates the file; the umask protects it from the first moment.
    const umask = process.umask(0o177);
    server.listen(file, resolve);
    process.umask(umask);
  });
  server.on('error', () => {});
  server.unref();
  return { close: () => new Promise((resolve) => server.close(() => resolve())) };
}

/**
 * Sends one line to a control socket.
 * @param consumePart gets the text that has arrived so far, after each part. If it returns true, it has consumed that
 * text, which is then not part of the result.
 * @returns the response
 * @throws Error from the system when no process responds
 */
export async function askControlSocket(
  file: string,
  line: string,
  consumePart?: PartConsumer,
): Promise<string> {
  const socket = connect(file);
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error(`no response within ${timeoutMs / 1000} s`)));
  socket.write(`${line}\n`);
  try {
    return await readLine(socket, maxResponseLength, consumePart);
  } finally {
    socket.destroy();
  }
}

async function serve(socket: Socket, respond: (line: string) => ControlResponse): Promise<void> {
  socket.setTimeout(timeoutMs, () => socket.destroy());
  socket.on('error', () => {});
  try {
    const response = respond(await readLine(socket, maxRequestLength));
    if (typeof response === 'string') socket.write(response);
    else await pipeline(response, socket, { end: false });
    socket.end('\n');
  } catch {
    socket.destroy();
  }
}

async function readLine(socket: Socket, maxLength: number, consumePart?: PartConsumer): Promise<string> {
  let text = '';
  for await (const chunk of socket.setEncoding('utf8').iterator({ destroyOnReturn: false })) {
    const end = String(chunk).indexOf('\n');
    text += end < 0 ? String(chunk) : String(chunk).slice(0, end);
    if (consumePart?.(text) === true) text = '';
    if (text.length > maxLength) break;
    if (end >= 0) return text;
  }
  throw new Error('the connection ended within a line, or the line is too long');
}

/**
 * Whether a process listens on the socket.
 * @throws Error from the system in unclear cases, so that the socket of a running process is never removed
 */
function hasListener(file: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect(file);
    socket
      .once('connect', () => resolve(true))
      .once('error', (error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT' || error.code === 'ECONNREFUSED') resolve(false);
        else reject(error);
      });
    socket.once('connect', () => socket.destroy());
  });
}

/** Creates the folder, but not its parents. */
function makeFolder(folder: string): void {
  try {
    mkdirSync(folder, { mode: 0o700 });
  } catch {
    // It exists, or `listen` will fail and say why.
  }
}
