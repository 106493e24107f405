import { LvsError, isLvsError } from '#base';
import {
  GENL_HDRLEN,
  encodeGenericHeader,
  errno,
  resolveGenericFamily,
  type AttributeReader,
  type MessageReader,
  type MessageWriter,
  type NetlinkConnection,
} from '#netlink';
import type { IpvsOperation } from './types.ts';
import { OperationRequest } from './codec/operation-request.ts';
import { IPVS_GENL_NAME, IPVS_GENL_VERSION } from './codec/uapi.ts';

/** A command that is not an operation on the table. */
export interface IpvsCommand {
  readonly command: number;
  /** The kernel's name for the command. */
  readonly operation: string;
  readonly subject?: string;
  readonly encode?: (writer: MessageWriter) => void;
}

/**
 * The IPVS netlink family on one connection. Its id changes when the module is reloaded, and a request with the old id
 * fails with ENOENT, which also means "no such real server" and "no such scheduler". So an ENOENT is trusted only after
 * the id has been looked up again.
 */
export class IpvsNetlinkFamily {
  readonly #connection: NetlinkConnection;
  #id: number;

  /** @throws LvsError LVS_IPVS_UNAVAILABLE */
  constructor(connection: NetlinkConnection) {
    this.#connection = connection;
    this.#id = resolveFamily(connection);
  }

  /** @throws LvsError as `NetlinkConnection.request` does, LVS_IPVS_UNAVAILABLE */
  request<T>(command: IpvsCommand, decode?: (attributes: AttributeReader) => T | undefined): T[] {
    return this.#retryIfIdStale(() =>
      this.#connection.request(this.#message(command), (message) => decode?.(attributesOf(message, command))),
    );
  }

  /** @throws LvsError as `NetlinkConnection.dump` does, LVS_IPVS_UNAVAILABLE */
  dump<T>(
    command: IpvsCommand,
    decode: (attributes: AttributeReader, datagramIndex: number) => T | undefined,
  ): T[] {
    return this.#retryIfIdStale(() =>
      this.#connection.dump(this.#message(command), (message, datagramIndex) =>
        decode(attributesOf(message, command), datagramIndex),
      ),
    );
  }

  /** @returns one outcome per operation, undefined for success. @throws LvsError LVS_IPVS_UNAVAILABLE */
  batch(operations: readonly IpvsOperation[], batchSize: number): (LvsError | undefined)[] {
    const outcomes = this.#connection.batch(OperationRequest.list(this.#id, operations), batchSize);
    // With a stale id every operation was rejected, so resending them executes none twice.
    if (!outcomes.some((outcome) => outcome?.errno === errno.ENOENT) || !this.#tryRenewId()) return outcomes;
    return this.#connection.batch(OperationRequest.list(this.#id, operations), batchSize);
  }

  #message(command: IpvsCommand) {
    return {
      operation: command.operation,
      ...(command.subject === undefined ? {} : { subject: command.subject }),
      type: this.#id,
      encode(writer: MessageWriter): void {
        encodeGenericHeader(writer, command.command, IPVS_GENL_VERSION);
        command.encode?.(writer);
      },
    };
  }

  #retryIfIdStale<T>(attempt: () => T): T {
    try {
      return attempt();
    } catch (error) {
      if (!isLvsError(error) || error.errno !== errno.ENOENT || !this.#tryRenewId()) throw error;
      return attempt();
    }
  }

  /** Looks the id of the family up again. @returns whether it has changed */
  #tryRenewId(): boolean {
    const id = resolveFamily(this.#connection);
    const isRenewed = id !== this.#id;
    this.#id = id;
    return isRenewed;
  }
}

function attributesOf(message: MessageReader, command: IpvsCommand): AttributeReader {
  return message.attributes(GENL_HDRLEN, `the reply to ${command.operation}`);
}

function resolveFamily(connection: NetlinkConnection): number {
  try {
    return resolveGenericFamily(connection, IPVS_GENL_NAME);
  } catch (cause) {
    if (!isLvsError(cause) || cause.errno !== errno.ENOENT) throw cause;
    throw new LvsError(
      'LVS_IPVS_UNAVAILABLE',
      'This kernel has no IPVS: the ip_vs module is not loaded and did not load by itself.',
      {
        cause,
        operation: 'CTRL_CMD_GETFAMILY',
        errno: errno.ENOENT,
        hint: 'Run "modprobe ip_vs" on the host, or install the package with the modules of this kernel. On Talos, list it in machine.kernel.modules.',
      },
    );
  }
}
