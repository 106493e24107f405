import type { Check, Checker, FailureReason, Probe, CheckState } from '../../health/index.ts';
import type { IpvsTable } from '../../ipvs/index.ts';
import { formatEntry, hasProbeRoute, type DesiredState } from '../../plan/index.ts';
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

/** By `formatVirtualServiceKey` and `formatRealServerKey`. */
interface DoubtedServer {
  readonly service: string;
  readonly realServer: string;
}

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
  update(desired: DesiredState, table: IpvsTable, doubted: readonly DoubtedServer[]): void {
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
    checks.push(...doubted.flatMap((one) => listPortChecks(one, desired)).slice(0, mostPortProbes));
    if (checks.length > 0 || !this.#isIdle) this.#checker.setChecks(checks);
    this.#isIdle = checks.length === 0;
  }

  /** Returns undefined while the probe proves nothing. */
  resultOf(service: string, realServer: string): Reply | undefined {
    return replyOf(this.#checker.stateOf(formatEntry(service, realServer)));
  }

  /** The same for a connection to the server's own address. */
  portOf(service: string, realServer: string): Reply | undefined {
    return replyOf(this.#checker.stateOf(portCheckId({ service, realServer })));
  }

  close(): Promise<void> {
    return this.#checker.close();
  }
}

function portCheckId({ service, realServer }: DoubtedServer): string {
  return `port of ${formatEntry(service, realServer)}`;
}

/** A health check of the same port makes this one unnecessary. */
function listPortChecks(doubted: DoubtedServer, { services }: DesiredState): readonly Check[] {
  const service = services.get(doubted.service);
  const server = service?.realServers.get(doubted.realServer);
  if (service?.key.kind !== 'address' || service.key.protocol !== 'TCP' || !getsClients(server)) return [];
  const { rip, port } = server.key;
  if (server.check?.probe.target.port === port) return [];
  const probe: Probe = {
    target: { ip: rip, port },
    spec: { type: 'tcp', settings: {} },
    intervalMs: fastMs,
    timeoutMs: 2000,
  };
  return [
    {
      id: portCheckId(doubted),
      probe,
      tenant: server.owner.namespace,
      policy: { ...policy, failureThreshold: 1 },
      beginning,
    },
  ];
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
