import type { Checker } from '#health';
import type { Check, CheckState, FailureReason, Probe, Target } from '#health/pure';
import type { IpvsTable } from '#ipvs';
import { formatEntry, hasProbeRoute, type DesiredState } from '#plan';
import type { ServerFault } from './evidence.ts';
import { getsClients } from './service-index.ts';

const slowMs = 60_000;
/** Another interval makes a probe run once at once. */
const doubtedMs = slowMs - 1000;
/** While a probe fails, so that both the fault and its repair show soon. */
const fastMs = 4000;
const policy = { successThreshold: 1, failureThreshold: 3 };

/** Any other failure shows that the server has the VIP, and may come from the VIP as host name. */
const unreached: ReadonlySet<FailureReason | undefined> = new Set<FailureReason>([
  'ConnectTimeout',
  'AnswerTimeout',
  'ConnectionRefused',
  'HostUnreachable',
]);

type ProbeChecker = Pick<Checker, 'setChecks' | 'stateOf' | 'close'>;

type Reply = 'open' | 'closed' | 'silent';

const mostPortProbes = 64;
const beginning = { kind: 'new', initialState: 'Up' } as const;

/**
 * Sends the health checks of DR and TUN servers through their VIPs, and connects to the ports of servers whose clients
 * fail. A changed or new probe runs at once.
 */
export class VipProber {
  readonly #checker: ProbeChecker;
  #isIdle = true;

  constructor(checker: ProbeChecker) {
    this.#checker = checker;
  }

  /** @param desired with health applied, because a server that is down needs no second opinion */
  update(desired: DesiredState, table: IpvsTable, doubted: readonly ServerFault[]): void {
    const doubtedIds = new Set(doubted.map(({ service, realServer }) => formatEntry(service, realServer)));
    const checks = (desired.vipProbes ?? []).flatMap((one): readonly Check[] => {
      const server = desired.services.get(one.service)?.realServers.get(one.realServer);
      if (!getsClients(server) || !hasProbeRoute(one, table)) return [];
      const id = formatEntry(one.service, one.realServer);
      const passingMs = doubtedIds.has(id) ? doubtedMs : slowMs;
      const leastMs = isFailing(this.#checker.stateOf(id)) ? fastMs : passingMs;
      const probe: Probe = {
        ...one.probe,
        intervalMs: Math.max(leastMs, one.probe.intervalMs),
      };
      return [{ id, probe, tenant: server.owner.namespace, policy, beginning }];
    });
    checks.push(...listPortChecks(doubted, desired));
    if (checks.length > 0 || !this.#isIdle) this.#checker.setChecks(checks);
    this.#isIdle = checks.length === 0;
  }

  /** Returns undefined while the probe proves nothing. */
  resultOf(service: string, realServer: string): Reply | undefined {
    return replyOf(this.#checker.stateOf(formatEntry(service, realServer)));
  }

  /** The same for a connection to the server's own address. */
  portOf(service: string, realServer: string): Reply | undefined {
    return replyOf(this.#checker.stateOf(checkId('port', service, realServer)));
  }

  /** The same for the `standIn` of a fault. */
  standInOf(service: string, realServer: string): Reply | undefined {
    return replyOf(this.#checker.stateOf(checkId('stand-in', service, realServer)));
  }

  close(): Promise<void> {
    return this.#checker.close();
  }
}

function checkId(kind: 'port' | 'stand-in', service: string, realServer: string): string {
  return `${kind} of ${formatEntry(service, realServer)}`;
}

/** A health check of the same port makes a connection to it unnecessary. */
function findPort({ service, realServer }: ServerFault, { services }: DesiredState): Target | undefined {
  const { key, realServers } = services.get(service) ?? {};
  const server = realServers?.get(realServer);
  if (key?.kind !== 'address' || key.protocol !== 'TCP' || !getsClients(server)) return undefined;
  const { rip, port } = server.key;
  return server.check?.probe.target.port === port ? undefined : { ip: rip, port };
}

function listPortChecks(doubted: readonly ServerFault[], desired: DesiredState): readonly Check[] {
  const common = { policy: { ...policy, failureThreshold: 1 }, beginning };
  return (['stand-in', 'port'] as const).flatMap((kind) =>
    doubted
      .flatMap((one) => {
        const target = kind === 'port' ? findPort(one, desired) : one.standIn;
        if (target === undefined) return [];
        const probe: Probe = {
          target,
          spec: { type: 'tcp', settings: {} },
          intervalMs: fastMs,
          timeoutMs: 2000,
        };
        return [
          { ...common, id: checkId(kind, one.service, one.realServer), probe, tenant: one.object.namespace },
        ];
      })
      .slice(0, mostPortProbes),
  );
}

function replyOf(checkState: CheckState | undefined): Reply | undefined {
  if (checkState?.isProven !== true) return undefined;
  if (checkState.isUp) return isFailing(checkState) ? undefined : 'open';
  if (checkState.reason === 'ConnectionRefused') return 'closed';
  return isFailing(checkState) ? 'silent' : undefined;
}

function isFailing(checkState: CheckState | undefined): boolean {
  return unreached.has(checkState?.reason);
}
