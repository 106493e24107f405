import { parseArgs } from 'node:util';

export const usage = `npm run acceptance -- --context NAME --pool NAME [FLAGS]

Tries an installed lvs-operator with pods of its own, and removes them. Run it on a host that reaches the pool's VIPs.

  --context NAME     the context of your kubeconfig
  --pool NAME        an AddressPool with three free IPv4 addresses
  --namespace NAME   a namespace that may use the pool (default: default)
  --image NAME       an image with nginx and sh (default: nginx)
  --timeout SECONDS  the longest wait for one condition (default: 300)
  --disturb          also drains the master, which moves all of its VIPs`;

export interface Options {
  readonly context: string;
  readonly pool: string;
  readonly namespace: string;
  readonly image: string;
  readonly timeoutSeconds: number;
  readonly mayDisturb: boolean;
}

export function parseOptions(args: readonly string[]): Options {
  const { context, pool, namespace, image, timeout, disturb } = parseArgs({
    args: [...args],
    options: {
      context: { type: 'string' },
      pool: { type: 'string' },
      namespace: { type: 'string', default: 'default' },
      image: { type: 'string', default: 'nginx' },
      timeout: { type: 'string', default: '300' },
      disturb: { type: 'boolean', default: false },
    },
  }).values;
  if (!context) throw new Error('--context is missing. "kubectl config get-contexts" lists them.');
  if (!pool) throw new Error('--pool is missing. "kubectl get lvspool" lists them.');
  if (!namespace) throw new Error('--namespace is empty. Name one that may use the pool.');
  if (!/^[1-9]\d{0,3}$/.test(timeout)) throw new Error(`--timeout is "${timeout}". Give 1 to 9999 seconds.`);
  return { context, pool, namespace, image, timeoutSeconds: Number(timeout), mayDisturb: disturb };
}
