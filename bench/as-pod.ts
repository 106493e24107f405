/** Our processes find the API server as in a pod: a kubeconfig would load a library for it, and with it some 50 MB. */
import { mkdirSync, writeFileSync } from 'node:fs';

/** `/run` is the lab's own. */
export function makeServiceAccount(certificate: string): void {
  const folder = '/run/secrets/kubernetes.io/serviceaccount';
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${folder}/token`, 'bench');
  writeFileSync(`${folder}/ca.crt`, certificate);
  writeFileSync(`${folder}/namespace`, 'default');
}

export function podEnvironment(port: string) {
  return { ...process.env, KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: port };
}
