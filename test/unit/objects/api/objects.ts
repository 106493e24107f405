/** Small valid objects to vary in tables. */
import {
  addressPoolObject,
  ownObject,
  realServerObject,
  virtualServiceObject,
} from '../../../support/objects.ts';

export function virtualService(spec: object = {}, metadata: object = {}): unknown {
  return virtualServiceObject('web', spec, metadata);
}

export function realServer(spec: object = {}, metadata: object = {}): unknown {
  const usual = { virtualServiceRef: { name: 'web' }, addresses: ['198.51.100.1'] };
  return realServerObject('web', { ...usual, ...spec }, metadata);
}

export function addressPool(spec: object = {}, metadata: object = {}): unknown {
  return addressPoolObject('public', { addresses: ['192.0.2.0/24'], ...spec }, metadata);
}

export function realServerSlice(spec: object = {}, metadata: object = {}): unknown {
  const endpoints = [{ address: '198.51.100.1', phase: 'Serving' }];
  const usual = { virtualServiceName: 'web', realServerName: 'web', endpoints };
  return ownObject('RealServerSlice', 'web-1', { ...usual, ...spec }, metadata);
}

export function director(spec: object = {}, metadata: object = {}): unknown {
  return ownObject('Director', 'node-a', spec, metadata);
}

export function balancingPolicy(spec: object): unknown {
  return ownObject('BalancingPolicy', 'sticky', spec);
}

export function bgpPeer(spec: object = {}, name = 'router'): unknown {
  const usual = { address: '192.0.2.254', asn: 64513, localASN: 64512 };
  return ownObject('BGPPeer', name, { ...usual, ...spec });
}

/** An object that is refused, and every problem that is told about it. */
export type RefusalRow = readonly [what: string, value: unknown, ...problems: string[]];
