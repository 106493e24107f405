import { unreachable } from '#base';
import { encodeGenericHeader, type MessageWriter } from '#netlink/pure';
import type { NetlinkRequests } from '#netlink';
import { encodeRealServer, encodeRealServerKey } from './real-server-codec.ts';
import { formatRealServerKey, formatVirtualServiceKey, type IpvsOperation } from '../types.ts';
import {
  IPVS_CMD_DEL_DEST,
  IPVS_CMD_DEL_SERVICE,
  IPVS_CMD_NEW_DEST,
  IPVS_CMD_NEW_SERVICE,
  IPVS_CMD_SET_DEST,
  IPVS_CMD_SET_SERVICE,
  IPVS_GENL_VERSION,
} from './uapi.ts';
import { encodeVirtualService, encodeVirtualServiceKey } from './virtual-service-codec.ts';

const commands: Readonly<Record<IpvsOperation['type'], readonly [number, string]>> = {
  addVirtualService: [IPVS_CMD_NEW_SERVICE, 'IPVS_CMD_NEW_SERVICE'],
  editVirtualService: [IPVS_CMD_SET_SERVICE, 'IPVS_CMD_SET_SERVICE'],
  deleteVirtualService: [IPVS_CMD_DEL_SERVICE, 'IPVS_CMD_DEL_SERVICE'],
  addRealServer: [IPVS_CMD_NEW_DEST, 'IPVS_CMD_NEW_DEST'],
  editRealServer: [IPVS_CMD_SET_DEST, 'IPVS_CMD_SET_DEST'],
  deleteRealServer: [IPVS_CMD_DEL_DEST, 'IPVS_CMD_DEL_DEST'],
};

/** An operation as a netlink request. The text for error messages is formatted only when it is read. */
export class OperationRequest {
  readonly type: number;
  #operation: IpvsOperation;

  constructor(familyId: number, operation: IpvsOperation) {
    this.type = familyId;
    this.#operation = operation;
  }

  /** Reuses one object for all operations, because allocating 10,000 takes longer than the kernel needs to run them. */
  static list(familyId: number, operations: readonly IpvsOperation[]): NetlinkRequests {
    let request: OperationRequest | undefined;
    return {
      length: operations.length,
      at: (index) => {
        const operation = operations[index];
        if (operation === undefined) return undefined;
        request ??= new OperationRequest(familyId, operation);
        request.#operation = operation;
        return request;
      },
    };
  }

  get operation(): string {
    return commands[this.#operation.type][1];
  }

  get subject(): string {
    const service = formatVirtualServiceKey(this.#operation.service);
    return 'realServer' in this.#operation
      ? `${formatRealServerKey(this.#operation.realServer)} behind ${service}`
      : service;
  }

  encode(writer: MessageWriter): void {
    const operation = this.#operation;
    encodeGenericHeader(writer, commands[operation.type][0], IPVS_GENL_VERSION);
    switch (operation.type) {
      case 'addVirtualService':
      case 'editVirtualService':
        encodeVirtualService(writer, operation.service, operation.config);
        return;
      case 'deleteVirtualService':
        encodeVirtualServiceKey(writer, operation.service);
        return;
      case 'addRealServer':
      case 'editRealServer':
        encodeVirtualServiceKey(writer, operation.service);
        encodeRealServer(writer, operation.realServer, operation.config);
        return;
      case 'deleteRealServer':
        encodeVirtualServiceKey(writer, operation.service);
        encodeRealServerKey(writer, operation.realServer);
        return;
      default:
        unreachable(operation);
    }
  }
}
