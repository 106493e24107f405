import { objectKey } from '#base';
import { parseService, serviceType } from '#cluster';
import { formatBackend, type RouteRecord } from './records.ts';
import type { Watches } from './watches.ts';

/**
 * An Ingress may refer to a port by name, whereas L7 switches count responses by its number.
 * @returns a map from each such backend (`Service ns/web:http`) to its form with the number (`Service ns/web:80`)
 */
export async function resolveNamedPorts(
  watches: Watches,
  routes: readonly RouteRecord[],
): Promise<ReadonlyMap<string, string>> {
  const namedBackends = routes
    .flatMap(({ services }) => [...services])
    .filter(([, ref]) => ref.portName !== undefined);
  const listings = await Promise.all(
    [...new Set(namedBackends.map(([, ref]) => ref.namespace))].map((namespace) =>
      watches.read(serviceType, parseService, { namespace }),
    ),
  );
  const services = new Map(
    listings.flatMap(({ items }) => items).map((service) => [objectKey(service), service]),
  );
  return new Map(
    namedBackends.map(([backend, ref]) => {
      const port = services.get(objectKey(ref))?.ports.find(({ name }) => name === ref.portName)?.port;
      return [backend, formatBackend({ ...ref, port })];
    }),
  );
}
