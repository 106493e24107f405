/** Objects of tests, short to write: resources as the stores hold them, and records of pods and EndpointSlices. */
import {
  apiVersion,
  type RealServerResource,
  type RealServerSliceResource,
  type VirtualServiceResource,
} from '#api';
import { parseIpAddress } from '#base';
import type { EndpointRecord, EndpointSliceRecord, PodRecord } from '#cluster';
import { ownObject, realServerObject, virtualServiceObject } from '../../support/objects.ts';
import { toParsed } from '../../support/parsed.ts';

export function virtualService(spec: object = {}, status?: object, name = 'web'): VirtualServiceResource {
  const metadata = { namespace: 'shop', uid: `uid-vs-${name}`, generation: 1 };
  return toParsed({ ...virtualServiceObject(name, spec, metadata), ...(status && { status }) });
}

export function realServer(spec: object, name = 'pods'): RealServerResource {
  const metadata = { namespace: 'shop', uid: `uid-rs-${name}`, generation: 1 };
  return toParsed(realServerObject(name, { virtualServiceRef: { name: 'web' }, ...spec }, metadata));
}

export function realServerSlice(name: string, addresses: readonly string[]): RealServerSliceResource {
  const controller = { apiVersion, kind: 'RealServer', name: 'pods', uid: 'uid-rs-pods', controller: true };
  const metadata = { namespace: 'shop', uid: `uid-${name}`, ownerReferences: [controller] };
  const endpoints = addresses.map((address) => ({ address, phase: 'Serving' }));
  const spec = { virtualServiceName: 'web', realServerName: 'pods', endpoints };
  return toParsed(ownObject('RealServerSlice', name, spec, metadata));
}

export interface PodOptions extends Partial<Omit<PodRecord, 'ips'>> {
  readonly ips?: readonly string[];
}

export function pod(name: string, options: PodOptions = {}): PodRecord {
  return {
    namespace: 'shop',
    name,
    uid: `uid-${name}`,
    labels: { app: 'web' },
    nodeName: 'node-1',
    isReady: true,
    phase: 'Running',
    deletionDeadlineMs: undefined,
    isHostNetwork: false,
    resources: { cpuLimit: undefined, cpuRequest: undefined, memoryLimit: undefined },
    ...options,
    ips: (options.ips ?? ['10.0.0.1']).map(parseIpAddress),
  };
}

export interface EndpointOptions extends Partial<Omit<EndpointRecord, 'address' | 'target'>> {
  /** A pod of the same namespace. */
  readonly pod?: string;
  readonly uid?: string | undefined;
  readonly target?: EndpointRecord['target'];
}

export function endpoint(address: string, options: EndpointOptions = {}): EndpointRecord {
  const { pod: podName, uid = `uid-${podName}`, target, ...rest } = options;
  return {
    address: parseIpAddress(address),
    isReady: true,
    isServing: rest.isReady ?? true,
    isTerminating: false,
    nodeName: undefined,
    target:
      target ?? (podName === undefined ? undefined : { kind: 'Pod', namespace: 'shop', name: podName, uid }),
    ...rest,
  };
}

export function endpointSlice(
  endpoints: readonly EndpointRecord[],
  options: Partial<EndpointSliceRecord> = {},
): EndpointSliceRecord {
  return {
    namespace: 'shop',
    name: 'web-abc',
    serviceName: 'web',
    followsService: true,
    addressType: 'IPv4',
    ports: [{ name: '', protocol: 'TCP', port: 8080 }],
    endpoints,
    ...options,
  };
}
