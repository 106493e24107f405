import { objectRefOf } from '../../api/index.ts';
import type {
  BackendTlsPolicyResource,
  ConfigMapResource,
  FieldPath,
  RealServerResource,
} from '../../api/index.ts';
import type { Refusal } from '../../plan/index.ts';
import { findPolicyOf, findWinner } from '../../gateway/pure.ts';
import { authoritiesFile, formatBackendTls } from '../configuration/backend-tls.ts';
import { keyOf } from './switch-ports.ts';

export interface ServerTlsInput {
  readonly backendTlsPolicies: readonly BackendTlsPolicyResource[];
  readonly configMaps: readonly ConfigMapResource[];
  readonly realServers: readonly RealServerResource[];
  /** Those of Mozilla, in PEM. @default not known */
  readonly systemAuthorities?: string;
}

type Policy = ReturnType<typeof describePolicy>;

/** How a switch speaks with RealServers from files: by TLS where a BackendTLSPolicy says so. */
export class ServerTls {
  readonly #system: string;
  readonly #refuse: (refusal: Refusal) => void;
  readonly #realServers: ReadonlyMap<string, RealServerResource>;
  readonly #configMaps: ReadonlyMap<string, ConfigMapResource>;
  readonly #policies: readonly Policy[];
  readonly #authorities = new Map<string, string>();
  /** Of a backend, by its policy; undefined: the policy cannot be used. */
  readonly #lines: ReadonlyMap<Policy, string | undefined>;

  /** @param refuse hears what is wrong with policies, also with those that no route needs */
  constructor(input: ServerTlsInput, refuse: (refusal: Refusal) => void) {
    this.#refuse = refuse;
    this.#system = input.systemAuthorities ?? '';
    this.#realServers = new Map(input.realServers.map((one) => [keyOf(one), one]));
    this.#configMaps = new Map(input.configMaps.map((one) => [keyOf(one), one]));
    this.#policies = input.backendTlsPolicies.map(describePolicy);
    for (const policy of this.#policies) this.#judgeTargets(policy);
    this.#lines = new Map(this.#policies.map((policy) => [policy, this.#lineOf(policy)]));
  }

  /** What servers have to prove themselves by, in PEM by file. */
  get authorities(): ReadonlyMap<string, string> {
    return this.#authorities;
  }

  /** The line of its backend; undefined: it gets plain text; `refused`: no request may reach it. */
  find({ metadata, spec }: RealServerResource, port: number): string | undefined {
    const { namespace, name } = metadata;
    const portName = spec.ports.find((one) => one.port === port)?.name;
    const policy = findPolicyOf(this.#policies, { ...targetOf(name, portName), namespace });
    return policy && (this.#lines.get(policy) ?? 'refused');
  }

  #judgeTargets(policy: Policy): void {
    const { namespace, targets } = policy;
    const winner = findWinner(policy, this.#policies);
    if (winner !== undefined)
      this.#report(policy, ['targetRefs'], {
        reason: 'Conflicted',
        message: `BackendTLSPolicy ${winner.name} has one of these targets, and counts there.`,
      });
    for (const [index, { name, portName }] of targets.entries()) {
      const realServer = this.#realServers.get(`${namespace}/${name}`);
      const hasPort = portName === undefined || realServer?.spec.ports.some((port) => port.name === portName);
      if (hasPort === true && realServer !== undefined) continue;
      const field = realServer === undefined ? 'name' : 'sectionName';
      const what =
        realServer === undefined
          ? `There is no RealServer ${name} in namespace ${namespace}`
          : `RealServer ${name} has no port of the name ${portName}`;
      this.#report(policy, ['targetRefs', index, field], {
        reason: 'TargetNotFound',
        message: `${what}, so the policy changes nothing there; correct the name.`,
      });
    }
  }

  #lineOf(policy: Policy): string | undefined {
    const { namespace, validation } = policy;
    const found = validation.caCertificateRefs.map(({ name }, index) => {
      const configMap = this.#configMaps.get(`${namespace}/${name}`);
      if (configMap === undefined)
        this.#report(policy, ['validation', 'caCertificateRefs', index, 'name'], {
          reason: 'InvalidCACertificateRef',
          message: `There is no ConfigMap ${name} with authorities in namespace ${namespace}. Without any, its servers get no requests.`,
        });
      return configMap?.spec.pem ?? '';
    });
    const pem = validation.wellKnownCACertificates === undefined ? found.join('') : this.#system;
    if (pem === '') return undefined;
    const file = authoritiesFile(pem);
    this.#authorities.set(file, pem);
    return formatBackendTls(validation, file);
  }

  #report({ object }: Policy, path: FieldPath, finding: Pick<Refusal, 'reason' | 'message'>): void {
    this.#refuse({ object, severity: 'error', path: ['spec', ...path], ...finding });
  }
}

function describePolicy(policy: BackendTlsPolicyResource) {
  const { namespace, name, creationTimestamp: createdAt = '' } = policy.metadata;
  const { targetRefs, validation } = policy.spec;
  const targets = targetRefs.map((ref) => targetOf(ref.name, ref.sectionName));
  return { object: objectRefOf(policy), namespace, name, createdAt, targets, validation };
}

/** All of them are RealServers. */
function targetOf(name: string, portName: string | undefined) {
  return { group: '', kind: 'RealServer', name, portName };
}
