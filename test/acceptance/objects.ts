/** The objects of a run: the examples of the manual, under a name of their own. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { Options } from './options.ts';

/** Every object has the label `app` with the name of the run. */
export const createdKinds = 'lvsvs,lvsrs,services,deployments,networkpolicies,configmaps';
/** The example NetworkPolicy does not admit it. */
export const secondPort = 81;

const configuration = `daemon off; pid /tmp/nginx.pid; events {}
http {
  access_log off; keepalive_requests 1000000; keepalive_timeout 1h;
  server {
    listen 80; listen ${secondPort};
    location = / { if (-f /tmp/sick) { return 503; } return 200; }
    location = /who { return 200 "$hostname $remote_addr"; }
  }
}`;

const metadataOf = (name: string, suffix = ''): object => ({ name: name + suffix, labels: { app: name } });

function readExample(file: string, name: string) {
  const text = readFileSync(path.join(import.meta.dirname, '../../examples', file), 'utf8');
  return parseAllDocuments(text.replaceAll(/\bweb\b/g, name)).map((document) =>
    Object.assign(document.toJS(), { metadata: metadataOf(name) }),
  );
}

export function describeQuickStart(name: string, options: Options): readonly object[] {
  const [service, servers] = readExample('quick-start/web.yaml', name);
  service.spec.addresses = [{ pool: options.pool }];
  service.spec.weightPolicy = { type: 'CapacityEstimate' };
  const data = { 'nginx.conf': configuration };
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: metadataOf(name), data },
    describeDeployment(name, options, 'first'),
    service,
    servers,
  ];
}

/** One pod, which responds with its name and the source address. */
export function describeDeployment(name: string, { image }: Options, part: string, place = {}): object {
  const labels = { app: name, part };
  const container = {
    name: 'nginx',
    image,
    command: ['nginx', '-e', 'stderr', '-c', '/configuration/nginx.conf'],
    volumeMounts: [{ name: 'configuration', mountPath: '/configuration' }],
    resources: { requests: { cpu: '10m' }, limits: { cpu: '200m' } },
    readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 3, timeoutSeconds: 30 },
    // Kubernetes stops a pod and tells load balancers at the same time, so every application needs this.
    lifecycle: { preStop: { sleep: { seconds: 20 } } },
  };
  const volumes = [{ name: 'configuration', configMap: { name } }];
  const spec = { ...place, automountServiceAccountToken: false, containers: [container], volumes };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metadataOf(name, `-${part}`),
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** The fields of a pod that keep it on a node, even a tainted one, or off it. */
export function describePlace(node: string, isOn: boolean): object {
  const matchFields = [{ key: 'metadata.name', operator: isOn ? 'In' : 'NotIn', values: [node] }];
  const required = { nodeSelectorTerms: [{ matchFields }] };
  return {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } },
    tolerations: [
      {
        operator: 'Exists',
        effect: 'NoSchedule',
        ...(!isOn && { key: 'node-role.kubernetes.io/control-plane' }),
      },
    ],
  };
}

export function describeService(name: string, { pool }: Options, policy: 'Cluster' | 'Local'): object {
  // With round robin, a pod that gets no request is out of service.
  const annotations = {
    'networking.lvs-operator.io/address-pool': pool,
    'networking.lvs-operator.io/scheduler': 'rr',
  };
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { ...metadataOf(name, `-${policy.toLowerCase()}`), annotations },
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      allocateLoadBalancerNodePorts: false,
      externalTrafficPolicy: policy,
      ipFamilies: ['IPv4'],
      selector: { app: name },
      ports: [80, secondPort].map((port) => ({ name: `port-${port}`, port })),
    },
  };
}

export const describePolicy = (name: string): object => readExample('network-policy/web.yaml', name)[0];
