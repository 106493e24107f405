import type { ObjectRef } from '#api';
import type { IpvsOperation } from '#ipvs/pure';
import type { Change, ChangeReason } from '../types.ts';

/**
 * The steps of a reconcile. In this order, no client reaches a service that is incomplete:
 *
 *  1. sysctls           the host forwards packets before a service needs it
 *  2. newServices       each with its real servers; no client reaches them before steps 5 and 6
 *  3. serviceEdits      the mh/sh fallback is turned on before any server gets weight 0
 *  4. realServers       servers are added and raised before others are lowered, so that one can always respond
 *  5. packetRules       a port is opened when its service is complete; a mark needs its service, too;
 *                       then conntrack is turned on, if DR or TUN ports need rules for it;
 *     otherMethods      and servers get a forwarding method that their service has not had, or a node's address
 *                       its new services
 *  6. bindVips          an address is bound when its iptables rules exist
 *  7. quiesced          servers get weight 0
 *  8. deletedServers    their drain has ended
 *  9. relaxedServices   the fallback is turned off when no server has weight 0 any more
 * 10. deletedServices   they are empty now
 * 11. releasedVips      no service has used them since an earlier reconcile
 */
export interface Phases {
  readonly sysctls: Change[];
  readonly newServices: Change[];
  readonly serviceEdits: Change[];
  readonly realServers: Change[];
  readonly packetRules: Change[];
  readonly otherMethods: Change[];
  readonly bindVips: Change[];
  readonly quiesced: Change[];
  readonly deletedServers: Change[];
  readonly relaxedServices: Change[];
  readonly deletedServices: Change[];
  readonly releasedVips: Change[];
}

export function emptyPhases(): Phases {
  return {
    sysctls: [],
    newServices: [],
    serviceEdits: [],
    realServers: [],
    packetRules: [],
    otherMethods: [],
    bindVips: [],
    quiesced: [],
    deletedServers: [],
    relaxedServices: [],
    deletedServices: [],
    releasedVips: [],
  };
}

export function inOrder(phases: Phases): readonly Change[] {
  return [
    ...phases.sysctls,
    ...phases.newServices,
    ...phases.serviceEdits,
    ...phases.realServers,
    ...phases.packetRules,
    ...phases.otherMethods,
    ...phases.bindVips,
    ...phases.quiesced,
    ...phases.deletedServers,
    ...phases.relaxedServices,
    ...phases.deletedServices,
    ...phases.releasedVips,
  ];
}

export function ipvsChange(
  operation: IpvsOperation,
  reason: ChangeReason,
  owner: ObjectRef | undefined,
): Extract<Change, { type: 'ipvs' }> {
  return { type: 'ipvs', operation, reason, owner };
}
