/** Real servers with CRDs. A start costs six seconds of CPU, so the suites of one process can use one in turn. */
import { kubeconfigCredentials } from '#kube';
import { until } from '../support/until.ts';
import { ask, openConnection, type Connection } from './client.ts';
import { valueAt } from './objects.ts';
import { startRealServer, type RealServer } from './real-server.ts';

export interface BorrowedServer {
  readonly server: RealServer;
  giveBack(): Promise<void>;
}

/** Shared servers that no suite uses now, by their CRDs. */
const idle = new Map<string, BorrowedServer>();

/** What the product watches beside custom resources. */
const builtInCollections = [
  ...['namespaces', 'nodes', 'pods', 'services', 'configmaps'].map((plural) => `/api/v1/${plural}`),
  '/apis/discovery.k8s.io/v1/endpointslices',
];

export async function borrowRealServer(
  definitions: readonly unknown[],
  isShared: boolean,
): Promise<BorrowedServer> {
  const key = JSON.stringify(definitions);
  const known = isShared ? idle.get(key) : undefined;
  if (known !== undefined) {
    idle.delete(key);
    return known;
  }
  const server = await startRealServer();
  await withConnection(server, (connection) =>
    Promise.all(definitions.map((one) => install(connection, one))),
  );
  if (!isShared) return { server, giveBack: () => server.close() };
  const original = new Set(await server.listKeys());
  const borrowed = {
    server,
    giveBack: async (): Promise<void> => {
      const added = (await server.listKeys()).filter((one) => !original.has(one));
      await server.deleteKeys(added);
      const collections = [...builtInCollections, ...definitions.map(collectionOf)];
      await withConnection(server, (connection) =>
        Promise.all(collections.map((one) => untilCached(connection, one))),
      );
      if (idle.has(key)) await server.close();
      else idle.set(key, borrowed);
    },
  };
  return borrowed;
}

async function withConnection(
  server: RealServer,
  work: (connection: Connection) => Promise<unknown>,
): Promise<void> {
  const connection = await openConnection(kubeconfigCredentials({ file: server.kubeconfigFile }));
  try {
    await work(connection);
  } finally {
    await connection.dispatcher.destroy();
  }
}

async function install(server: Connection, definition: unknown): Promise<void> {
  const name = String(valueAt(definition, '.metadata.name'));
  const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`;
  const query = 'fieldManager=lvs-test&force=true&fieldValidation=Strict';
  await until(
    `${name} is applied`,
    async () => {
      const { status, body } = await ask(server, 'PATCH', `${path}?${query}`, definition, 'apply');
      // The server gives a write 34 seconds, and no flag changes that. A busy machine needs longer to compile the rules.
      if (status >= 300 && status !== 504) throw new Error(`${name}: ${body.message}`);
      return status !== 504;
    },
    { timeoutMs: 600_000 },
  );
  await untilCached(server, collectionOf(definition));
}

function collectionOf(definition: unknown): string {
  const parts = ['.spec.group', '.spec.versions[0].name', '.spec.names.plural'];
  return `/apis/${parts.map((part) => String(valueAt(definition, part))).join('/')}`;
}

/** Waits until the watch cache, which answers a list at version 0, has the same objects as etcd. */
function untilCached(server: Connection, collection: string): Promise<boolean> {
  return until(`${collection} is cached`, async () => {
    const cached = await ask(server, 'GET', `${collection}?resourceVersion=0`);
    if (cached.status !== 200) return false;
    return cached.body.items.length === (await ask(server, 'GET', collection)).body.items.length;
  });
}
