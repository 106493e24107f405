import { LvsError, tryParseIpAddress, type Clock, type IpAddress, type Timers } from '#base';
import {
  execInPod,
  inClusterCredentials,
  KubeClient,
  kubeconfigCredentials,
  openTransport,
  ServerClock,
  type ApiResponse,
  type CredentialSource,
  type KubeconfigOptions,
  type PodCommand,
  type PodCommandResult,
} from '#kube';

export interface ConnectClusterOptions {
  /** If undefined, the pod's ServiceAccount is used. */
  readonly kubeconfig?: KubeconfigOptions | undefined;
  /** KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT, which every pod has. */
  readonly service?: { readonly host: string; readonly port: string } | undefined;
  /** Where the service account is mounted. @default /var/run/secrets/kubernetes.io/serviceaccount */
  readonly serviceAccountFolder?: string;
  /** The hint in the error for missing credentials. @default the hint for a director */
  readonly noCredentialsHint?: string | undefined;
  /** The user agent that appears in the API server's audit log. */
  readonly userAgent: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  /** Called for every request. */
  readonly onResponse?: ((response: ApiResponse) => void) | undefined;
}

/** A connection to one cluster, with the clocks and timers that its users share. */
export interface ClusterConnection {
  readonly client: KubeClient;
  readonly clock: Clock;
  /** The API server's clock, for timestamps that other processes store or read in the cluster. */
  readonly serverClock: Clock;
  readonly timers: Timers;
  readonly random: () => number;
  /** Returns the IP address in the API server's URL, or undefined if the URL has a hostname. */
  serverAddress(): Promise<IpAddress | undefined>;
  /** Runs a program in a pod, as `kubectl exec` does. @throws KubeError */
  exec(command: PodCommand): Promise<PodCommandResult>;
  /** Aborts every request and watch, and closes the connections. */
  close(): Promise<void>;
}

/**
 * Prepares the connection; nothing is sent before the first request. The API server may be unavailable: each request and
 * each watch handles that.
 * @throws LvsError LVS_KUBE_CONFIG without credentials
 */
export function connectCluster(options: ConnectClusterOptions): ClusterConnection {
  const { clock, timers, random, userAgent } = options;
  const serverClock = new ServerClock(clock);
  const credentials = findCredentials(options);
  const transport = openTransport({
    credentials,
    clock,
    timers,
    userAgent,
    onResponse: (response) => {
      serverClock.observeDate(response.date);
      options.onResponse?.(response);
    },
  });
  return {
    client: new KubeClient(transport),
    clock,
    serverClock,
    timers,
    random,
    serverAddress: async () => {
      const { hostname } = new URL((await credentials.read(false)).server);
      return tryParseIpAddress(hostname.replace(/^\[(.*)\]$/, '$1'));
    },
    exec: (command) => execInPod(credentials, command, timers),
    close: () => transport.close(),
  };
}

function findCredentials(options: ConnectClusterOptions): CredentialSource {
  const { kubeconfig, service, serviceAccountFolder } = options;
  if (kubeconfig !== undefined) return kubeconfigCredentials(kubeconfig);
  if (service === undefined || service.host === '' || service.port === '') {
    throw new LvsError('LVS_KUBE_CONFIG', 'There is no kubeconfig, and this process does not run in a pod.', {
      hint:
        options.noCredentialsHint ??
        'Name a kubeconfig with --kubeconfig, or run without a cluster by --manifests.',
    });
  }
  return inClusterCredentials({
    ...service,
    ...(serviceAccountFolder === undefined ? {} : { folder: serviceAccountFolder }),
  });
}
