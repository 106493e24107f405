import { file, objectText, realServer, virtualService } from './director-objects.ts';

const ownGroup = 'networking.lvs-operator.io';

/** A VirtualService whose connections go to a switch on the director itself. */
export function switchedService(
  name: string,
  vips: readonly string[],
  own: readonly string[],
  port: number,
  more: Readonly<Record<string, unknown>> = {},
): string {
  return file(
    virtualService(name, vips[0] ?? '', {
      addresses: vips.map((ip) => ({ ip })),
      healthCheck: { tcp: {}, intervalSeconds: 1, timeoutSeconds: 1 },
      ...more,
    }),
    realServer(name, own, { ports: [{ name: 'http', port }] }),
  );
}

/** Real servers that only get requests. */
export function backend(
  name: string,
  addresses: readonly string[],
  port = 80,
  more: Readonly<Record<string, unknown>> = {},
): string {
  return objectText('RealServer', name, { addresses, ports: [{ name: 'http', port }], ...more });
}

export function backendRef(name: string, more: Readonly<Record<string, unknown>> = {}) {
  return { group: ownGroup, kind: 'RealServer', name, ...more };
}

export function httpRoute(
  name: string,
  service: string,
  rules: readonly unknown[],
  hostnames: readonly string[] = [],
): string {
  const parentRefs = [{ group: ownGroup, kind: 'VirtualService', name: service }];
  return foreignText(gatewayApi, 'HTTPRoute', name, { spec: { parentRefs, hostnames, rules } });
}

export function gatewayRoute(
  name: string,
  gateway: string,
  rules: readonly unknown[],
  hostnames: readonly string[] = [],
): string {
  const parentRefs = [{ name: gateway }];
  return foreignText(gatewayApi, 'HTTPRoute', name, { spec: { parentRefs, hostnames, rules } });
}

export function gatewayText(
  name: string,
  addresses: readonly string[],
  listeners: readonly unknown[],
  more: Readonly<Record<string, unknown>> = {},
): string {
  const spec = { addresses: addresses.map((value) => ({ value })), listeners, ...more };
  return foreignText(gatewayApi, 'Gateway', name, { spec });
}

export function secret(name: string, stringData: Readonly<Record<string, string>>): string {
  return foreignText('v1', 'Secret', name, { type: 'kubernetes.io/tls', stringData });
}

const gatewayApi = 'gateway.networking.k8s.io/v1';

function foreignText(apiVersion: string, kind: string, name: string, fields: object): string {
  return `${JSON.stringify({ apiVersion, kind, metadata: { name }, ...fields })}\n`;
}
