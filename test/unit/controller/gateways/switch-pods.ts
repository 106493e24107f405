import { isDeepStrictEqual } from 'node:util';
import {
  endpointSliceType,
  parseSwitchService,
  podType,
  serviceType,
  switchPodLabels,
  switchServiceSelector,
} from '#cluster';
import type { KubeClient, KubeObject } from '#kube';

/** The chart's namespace admits only restricted pods. */
const securityContext = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  runAsNonRoot: true,
  seccompProfile: { type: 'RuntimeDefault' },
};

export const switchPod = { name: 'lvs-switch-1', ip: '10.8.9.1' };

/** Does what Kubernetes does for a pod of the L7 switch: lists it behind the Service of each Gateway. */
export async function listSwitchPod(client: KubeClient, namespace: string, isReady = true): Promise<void> {
  const { items } = await client.listPage(serviceType, switchServiceSelector(namespace), {});
  if (items.length === 0) return;
  const options = { fieldManager: 'kubernetes', isForced: true };
  const { name, ip } = switchPod;
  const pod = { namespace, name };
  const spec = { containers: [{ name: 'switch', image: 'example.org/switch', securityContext }] };
  const { metadata } = await client.apply(
    podType,
    { apiVersion: 'v1', kind: 'Pod', metadata: { ...pod, labels: switchPodLabels }, spec },
    options,
  );
  const conditions = [{ type: 'Ready', status: 'True' }];
  const status = { phase: 'Running', podIP: ip, podIPs: [{ ip }], conditions };
  await client.mergePatch(podType, pod, { status }, { subresource: 'status' });
  const endpoint = { addresses: [ip], targetRef: { kind: 'Pod', ...pod, uid: metadata.uid } };
  const slices = (await client.listPage(endpointSliceType, { namespace }, {})).items as KubeObject[];
  for (const service of (items as KubeObject[]).map(parseSwitchService)) {
    const endpoints = isReady ? [endpoint] : [];
    const ports = service.ports.map(({ port, targetPort }) => ({
      name: `http-${port}`,
      protocol: 'TCP',
      port: targetPort,
    }));
    const slice = slices.find((one) => one.metadata.name === service.name);
    if (isDeepStrictEqual([slice?.['endpoints'], slice?.['ports']], [endpoints, ports])) continue;
    await client.apply(
      endpointSliceType,
      {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata: { namespace, name: service.name, labels: { 'kubernetes.io/service-name': service.name } },
        addressType: 'IPv4',
        endpoints,
        ports,
      },
      options,
    );
  }
}
