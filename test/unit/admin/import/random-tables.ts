/** Random objects without firewall marks, and their table in the words of `ipvsadm -Sn`. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  apiVersion,
  parseResource,
  schedulerNames,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import { ipFamily, ipFromBigInt, type IpAddress } from '#base';
import { serviceFlags } from '#ipvs/pure';
import { withoutUndefined } from '../../../../src/admin/import/valid-objects.ts';
import { groupResources } from '#manifests';
import type { DesiredVirtualService } from '#plan';
import { desire, errorsOf } from '../../balancing/plan/world.ts';

const optional = <Value>(value: fc.Arbitrary<Value>) => fc.option(value, { nil: undefined, freq: 2 });
const tunnel = (type: string, checksums: readonly string[], port?: number) =>
  checksums.map((checksum) => ({ method: 'TUN', tunnel: { type, port, checksum } }));

const server = fc.record({
  count: fc.integer({ min: 1, max: 3 }),
  weight: fc.oneof(fc.integer({ min: 0, max: 3 }), fc.integer({ min: 0, max: 1000 })),
  weightOf: fc.constantFrom('Server', 'Server', 'Server', 'Group'),
  port: optional(fc.constantFrom(80, 8080)),
  forwarding: fc.oneof(
    fc.constantFrom({ method: 'NAT' }, { method: 'DR' }),
    fc.constantFrom(
      ...tunnel('IPIP', ['None']),
      ...tunnel('GRE', ['None', 'Checksum']),
      ...tunnel('GUE', ['None', 'Checksum', 'RemoteChecksum'], 6080),
    ),
  ),
});

const service = fc.record({
  families: fc.subarray([4, 6], { minLength: 1 }),
  ports: fc.uniqueArray(fc.tuple(fc.constantFrom('TCP', 'UDP', 'SCTP'), fc.constantFrom(53, 80, 65535)), {
    minLength: 1,
    maxLength: 3,
    selector: String,
  }),
  scheduler: fc.oneof(fc.constantFrom(...schedulerNames), fc.constantFrom('sh', 'mh')),
  flags: fc.subarray(['port', 'fallback']),
  persistence: optional(
    fc.record({
      timeoutSeconds: fc.integer({ min: 1, max: 31 * 24 * 3600 }),
      ipv4PrefixLength: fc.integer({ min: 1, max: 32 }),
      ipv6PrefixLength: fc.integer({ min: 1, max: 128 }),
    }),
  ),
  onePacket: fc.boolean(),
  servers: fc.array(server, { maxLength: 4 }),
});

interface PlainObject {
  readonly kind: (VirtualServiceResource | RealServerResource)['kind'];
  readonly metadata: { readonly name: string };
  readonly spec: Readonly<Record<string, unknown>>;
}

/** Allows all addresses of `randomObjects`. */
export const pool = {
  kind: 'AddressPool',
  metadata: { name: 'all' },
  spec: {
    addresses: ['192.0.2.0/24', '2001:db8::/64'],
    namespaces: ['*'],
    realServerCIDRs: ['10.0.0.0/8', '2001:db8:1::/48'],
  },
};

export function randomObjects(size: {
  readonly minLength?: number;
  readonly maxLength: number;
}): fc.Arbitrary<PlainObject[]> {
  return fc.array(service, { minLength: 1, ...size }).map((services) =>
    services.flatMap(({ families, scheduler, flags, persistence, onePacket, servers, ...rest }, index) => {
      const name = `service-${index}`;
      const ports = rest.ports.map(([protocol, port], place) => ({ name: `port-${place}`, protocol, port }));
      const spec = {
        addresses: families.map((family) => ({
          ip: `${family === 4 ? '192.0.2.' : '2001:db8::'}${10 + index}`,
        })),
        ports,
        scheduler,
        schedulerFlags: /^[sm]h$/.test(scheduler) ? flags.map((flag) => `${scheduler}-${flag}`) : [],
        persistence,
        onePacket:
          onePacket && persistence === undefined && ports.every(({ protocol }) => protocol === 'UDP'),
      };
      const realServers = servers.map(({ count, port, ...settings }, place): PlainObject => ({
        kind: 'RealServer',
        metadata: { name: `${name}-${place}` },
        spec: {
          virtualServiceRef: { name },
          addresses: families.flatMap((family) =>
            Array.from({ length: count }, (_, n) =>
              family === 4 ? `10.1.${place}.${n + 1}` : `2001:db8:1:${place}::${n + 1}`,
            ),
          ),
          ports:
            port !== undefined && settings.forwarding.method === 'NAT'
              ? ports.map((one) => ({ name: one.name, port }))
              : [],
          ...settings,
        },
      }));
      return [{ kind: 'VirtualService', metadata: { name }, spec } as const, ...realServers];
    }),
  );
}

/** Returns the table of a director that serves the objects, in the words of `ipvsadm -Sn`. */
export function savedTableOf(objects: readonly object[]): string[] {
  const parsed = objects.map((object) => parseResource(withoutUndefined({ apiVersion, ...object })));
  assert.ok(
    parsed.every((one) => one.ok),
    JSON.stringify(parsed.find((one) => !one.ok)),
  );
  const desired = desire(groupResources(parsed));
  assert.deepEqual(errorsOf(desired), []);
  return [...desired.services.values()].flatMap(formatService);
}

function formatService({ key, config, realServers }: DesiredVirtualService): string[] {
  if (key.kind !== 'address') throw new Error('the table has a firewall mark');
  const name = `${{ TCP: '-t', UDP: '-u', SCTP: '--sctp-service' }[key.protocol]} ${formatEndpoint(key.vip, key.port)}`;
  const has = (flag: number): boolean => (config.flags & flag) !== 0;
  const { scheduler, persistencePrefixLength: length } = config;
  const isIpv4 = ipFamily(key.vip) === 'IPv4';
  const flags = [
    ...(has(serviceFlags.SCHED1) ? ['fallback'] : []),
    ...(has(serviceFlags.SCHED2) ? ['port'] : []),
  ];
  const words = [
    `-A ${name} -s ${scheduler}`,
    has(serviceFlags.PERSISTENT) && `-p ${config.persistenceTimeoutSeconds}`,
    has(serviceFlags.PERSISTENT) &&
      length < (isIpv4 ? 32 : 128) &&
      `-M ${isIpv4 ? ipFromBigInt(2n ** 32n - 2n ** BigInt(32 - length), 'IPv4') : length}`,
    has(serviceFlags.ONEPACKET) && '-o',
    flags.length > 0 && `-b ${flags.map((flag) => `${scheduler}-${flag}`).join(',')}`,
  ];
  const servers = [...realServers.values()].map(
    ({ key: { rip, port }, config: { forwarding, weight, tunnel } }) => [
      `-a ${name} -r ${formatEndpoint(rip, port)} ${forwarding === 'NAT' ? '-m' : forwarding === 'TUN' ? '-i' : '-g'} -w ${weight}`,
      tunnel && `--tun-type ${tunnel.type.toLowerCase()}`,
      tunnel?.type === 'GUE' && `--tun-port ${tunnel.port}`,
      tunnel &&
        tunnel.type !== 'IPIP' &&
        `--tun-${{ None: 'nocsum', Checksum: 'csum', RemoteChecksum: 'remcsum' }[tunnel.checksum]}`,
    ],
  );
  return [words, ...servers].map((line) => line.filter(Boolean).join(' '));
}

function formatEndpoint(ip: IpAddress, port: number): string {
  return `${ipFamily(ip) === 'IPv4' ? ip : `[${ip}]`}:${port}`;
}
