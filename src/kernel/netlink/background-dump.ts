import { LvsError } from '#base';
import { decodeKernelError, type NetlinkRequest } from './connection.ts';
import { MessageReader } from './message-reader.ts';
import { MessageWriter } from './message-writer.ts';
import { NetlinkSocket, receiveBufferBytes, type NetlinkSocketOptions } from './socket.ts';
import { NLMSG_DONE, NLMSG_ERROR, NLMSG_MIN_TYPE, NLM_F_DUMP, NLM_F_REQUEST } from './uapi.ts';

/**
 * Reads a dump of any size on a socket of its own, and yields the records of one datagram at a time. The system calls
 * run on Node's thread pool, because a filtered dump may search its whole table within one of them. The dump is no
 * snapshot: it may have a record twice, and may lack one that was added meanwhile.
 * @throws LvsError LVS_KERNEL_REFUSED, LVS_KERNEL_PERMISSION, LVS_NETLINK_SOCKET, LVS_NETLINK_TRUNCATED
 */
export async function* dumpInBackground<T>(
  options: NetlinkSocketOptions,
  request: NetlinkRequest,
  decode: (message: MessageReader) => T | undefined,
): AsyncGenerator<readonly T[]> {
  const writer = encodeDump(request);
  const buffer = new Uint8Array(receiveBufferBytes);
  const socket = NetlinkSocket.open(options);
  try {
    await socket.sendInBackground(writer.buffer, writer.length);
    for (;;) {
      const length = await socket.receiveInBackground(buffer);
      const { records, isDone } = decodeDatagram(new MessageReader(buffer, length), request, decode);
      yield records;
      if (isDone) return;
    }
  } finally {
    socket.close();
  }
}

/** Like `dumpInBackground`, but on this thread, for a dump whose single datagrams take little time. @throws LvsError */
export function* dumpInParts<T>(
  options: NetlinkSocketOptions,
  request: NetlinkRequest,
  decode: (message: MessageReader) => T | undefined,
): Generator<readonly T[]> {
  const writer = encodeDump(request);
  const buffer = new Uint8Array(receiveBufferBytes);
  const socket = NetlinkSocket.open(options);
  try {
    socket.send(writer.buffer, writer.length);
    for (;;) {
      const length = socket.receive(buffer);
      if (typeof length !== 'number')
        throw new LvsError('LVS_NETLINK_NO_ANSWER', `The kernel did not finish ${request.operation}.`);
      const { records, isDone } = decodeDatagram(new MessageReader(buffer, length), request, decode);
      yield records;
      if (isDone) return;
    }
  } finally {
    socket.close();
  }
}

function encodeDump(request: NetlinkRequest): MessageWriter {
  const writer = new MessageWriter();
  writer.begin(request.type, NLM_F_REQUEST | NLM_F_DUMP, 1);
  request.encode(writer);
  writer.end();
  return writer;
}

function decodeDatagram<T>(
  message: MessageReader,
  request: NetlinkRequest,
  decode: (message: MessageReader) => T | undefined,
): { readonly records: readonly T[]; readonly isDone: boolean } {
  const records: T[] = [];
  let isDone = false;
  while (message.next()) {
    isDone ||= message.type === NLMSG_DONE || message.type === NLMSG_ERROR;
    if (isDone && message.payloadLength >= 4 && message.errorNumber() !== 0)
      throw decodeKernelError(message, request);
    const record = message.type < NLMSG_MIN_TYPE ? undefined : decode(message);
    if (record !== undefined) records.push(record);
  }
  return { records, isDone };
}
