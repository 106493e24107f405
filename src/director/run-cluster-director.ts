import { defaultFailover } from '#api';
import { LvsError } from '#base';
import { connectCluster, countResponses, type ConnectClusterOptions } from '#cluster';
import { makeEndpointSecurity } from '#http-server';
import { acquireDirectorLock } from '#restart';
import { Metrics, clusterMetrics } from '#metrics';
import { ClusterDirector } from './cluster-director.ts';
import { openDirectorEndpoint } from './endpoint/director-endpoint.ts';
import { baseDirectorMetrics } from './endpoint/director-metrics.ts';
import type { RunningDirector } from './run-director.ts';
import type { SecretName } from './source/peer-secret.ts';
import type { DirectorOptions } from './loop/active-director.ts';

export interface RunClusterDirectorOptions extends DirectorOptions {
  readonly nodeName: string;
  readonly credentials: Pick<ConnectClusterOptions, 'kubeconfig' | 'service'>;
  /** The Secret with the key that authenticates the messages between directors. @default the key comes from a file */
  readonly peerSecret?: SecretName | undefined;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
}

/**
 * Starts a director from the objects of a cluster, and resolves after its first reconcile.
 * @throws LvsError when another director runs here, there are no credentials, the state directory is not writable, or
 * this kernel cannot be used. Nothing is left open in that case.
 */
export async function runClusterDirector(givenOptions: RunClusterDirectorOptions): Promise<RunningDirector> {
  if (givenOptions.configuration.scripts !== undefined)
    throw new LvsError(
      'LVS_CONFIG_INVALID',
      'The director configuration has scripts, and this director is in a cluster.',
      {
        hint: 'Remove scripts, hooks and trackedScripts. Only a director that runs from files runs programs.',
      },
    );
  if (givenOptions.configuration.virtualRouting !== undefined)
    throw new LvsError(
      'LVS_CONFIG_INVALID',
      'The director configuration has virtualRouting, and this director is in a cluster.',
      {
        hint: 'Remove it, and put the routes into the network configuration of the nodes.',
      },
    );
  // In a cluster, the list of directors comes from the Nodes.
  const { directors: _, ...failover } = givenOptions.configuration.failover ?? defaultFailover();
  const options = { ...givenOptions, configuration: { ...givenOptions.configuration, failover } };
  const { credentials, clock, timers, random, version } = options;
  const metrics = new Metrics({ ...baseDirectorMetrics, ...clusterMetrics });
  const connection = connectCluster({
    ...credentials,
    onResponse: countResponses(metrics),
    clock,
    timers,
    random,
    userAgent: `lvs-operator-director/${version}`,
  });
  const lock = await acquireDirectorLock(options);
  const { listen, nodeName } = options;
  const endpointSecurity =
    listen && makeEndpointSecurity(listen, nodeName, clock, connection.client.transport);
  const director = new ClusterDirector({
    ...options,
    connection,
    metrics,
    endpoint:
      listen === undefined || endpointSecurity === undefined
        ? undefined
        : { port: listen.port, certificateSHA256: endpointSecurity.certificate.sha256 },
  });
  const endpoint =
    listen === undefined
      ? undefined
      : await openDirectorEndpoint({
          ...options,
          listen,
          security: endpointSecurity,
          metrics,
          director: () => director.active,
          isReady: () => director.isReady,
        });
  try {
    await director.start();
  } catch (error) {
    await endpoint?.close();
    await director.close();
    await lock.release();
    throw error;
  }
  return {
    reload: () => director.reload(),
    writeConnections: (query) => director.active?.writeConnections(nodeName, query),
    writeStats: (query) => director.active?.writeStats(nodeName, query),
    stop: async () => {
      await director.stop();
      await endpoint?.close();
      await lock.release();
    },
  };
}
