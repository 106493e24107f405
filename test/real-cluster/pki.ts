/** Keys, certificates and kubeconfigs of the cluster, made anew at each boot. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runProgram } from './run-program.ts';
import { controlPlaneAddress, nodeAddress, nodeName, nodeNumbers } from './topology.ts';

/** Each gets NAME.key, NAME.crt and NAME.conf. */
const identities: readonly (readonly [name: string, subject: string, alternativeNames?: string])[] = [
  ['apiserver', '/CN=kube-apiserver', `IP:${controlPlaneAddress},IP:10.96.0.1,IP:127.0.0.1`],
  ['root', '/O=system:masters/CN=root'],
  // It has cluster-admin by a binding, and is in no group that the chart's admission policies exempt.
  ['admin', '/CN=administrator'],
  ['controller-manager', '/CN=system:kube-controller-manager'],
  ['scheduler', '/CN=system:kube-scheduler'],
  ['kube-proxy', '/CN=system:kube-proxy'],
  ...nodeNumbers.map(
    (number) =>
      [
        nodeName(number),
        `/O=system:nodes/CN=system:node:${nodeName(number)}`,
        `IP:${nodeAddress(number)}`,
      ] as const,
  ),
];

export class Pki {
  readonly folder: string;

  constructor(clusterFolder: string) {
    this.folder = path.join(clusterFolder, 'pki');
  }

  file(name: string): string {
    return path.join(this.folder, name);
  }

  async create(): Promise<void> {
    mkdirSync(this.folder, { mode: 0o700 });
    await this.#request('ca', '/CN=cluster', []);
    await this.#request('service-accounts', '/CN=service-accounts', []);
    await this.#request('front-proxy', '/CN=front-proxy', []);
    for (const [name, subject, alternativeNames] of identities) {
      await this.issue(name, subject, alternativeNames);
      writeFileSync(this.file(`${name}.conf`), this.formatKubeconfig(name, `${controlPlaneAddress}:6443`));
    }
  }

  /** Writes NAME.key and NAME.crt, signed by the cluster's authority. */
  async issue(name: string, subject: string, alternativeNames?: string): Promise<void> {
    await this.#request(name, subject, [
      '-CA',
      'ca.crt',
      '-CAkey',
      'ca.key',
      '-addext',
      'basicConstraints=CA:FALSE',
      ...(alternativeNames === undefined ? [] : ['-addext', `subjectAltName=${alternativeNames}`]),
    ]);
  }

  formatKubeconfig(name: string, server: string): string {
    const read = (file: string): string => readFileSync(this.file(file), 'base64');
    const cluster = { server: `https://${server}`, 'certificate-authority-data': read('ca.crt') };
    const user = { 'client-certificate-data': read(`${name}.crt`), 'client-key-data': read(`${name}.key`) };
    return JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'lvs', cluster }],
      users: [{ name, user }],
      contexts: [{ name: 'lvs', context: { cluster: 'lvs', user: name } }],
      'current-context': 'lvs',
    });
  }

  async #request(name: string, subject: string, more: readonly string[]): Promise<void> {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${name}.key`];
    const certificate = ['-subj', subject, '-days', '365', '-out', `${name}.crt`];
    await runProgram(['openssl', 'req', '-x509', ...key, ...certificate, ...more], { cwd: this.folder });
  }
}
