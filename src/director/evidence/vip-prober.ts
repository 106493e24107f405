import type { Checker } from '#health';
import type { Check, CheckState, FailureReason, Probe, Target } from '#health/pure';
import type { IpvsTable } from '#ipvs';
import { formatEntry, hasProbeRoute, type DesiredState } from '#plan';
import type { ServerFault } from './evidence.ts';
import { getsClients } from './service-index.ts';

/** The interval of a probe through the VIP while it passes. */
const passingIntervalMs = 60_000;
/**
 * The interval while traffic shows a fault of the server. It differs from `passingIntervalMs` only so that the probe
 * counts as changed, which makes it run at once.
 */
const suspectIntervalMs = passingIntervalMs - 1000;
/** The interval while a probe fails, so that both the fault and its repair show soon. */
const failingIntervalMs = 4000;
const policy = { successThreshold: 1, failureThreshold: 3 };

/**
 * The failures that mean that a probe has not reached the server through the VIP. Any other failure, such as a bad HTTP
 * status, shows that the server has the VIP. Such a server may merely reject the VIP as a host name.
 */
const unreachedReasons: ReadonlySet<FailureReason | undefined> = new Set<FailureReason>([
  'ConnectTimeout',
  'AnswerTimeout',
  'ConnectionRefused',
  'HostUnreachable',
]);

type ProbeChecker = Pick<Checker, 'setChecks' | 'stateOf' | 'close'>;

/**
 * What a probe has found: the server replies (`open`), refuses the connection (`closed`), or is not reached (`silent`).
 */
type Reachability = 'open' | 'closed' | 'silent';

const maxPortProbes = 64;
const initialCheckState = { kind: 'new', initialState: 'Up' } as const;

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

  /**
   * Sets the probes to run.
   * @param desired with health checks applied, because a server that is down needs no further probe
   */
  update(desired: DesiredState, table: IpvsTable, faults: readonly ServerFault[]): void {
    const suspectIds = new Set(faults.map(({ service, realServer }) => formatEntry(service, realServer)));
    const checks = (desired.vipProbes ?? []).flatMap((vipProbe): readonly Check[] => {
      const server = desired.services.get(vipProbe.service)?.realServers.get(vipProbe.realServer);
      if (!getsClients(server) || !hasProbeRoute(vipProbe, table)) return [];
      const id = formatEntry(vipProbe.service, vipProbe.realServer);
      const passingMs = suspectIds.has(id) ? suspectIntervalMs : passingIntervalMs;
      const minIntervalMs = isFailing(this.#checker.stateOf(id)) ? failingIntervalMs : passingMs;
      const probe: Probe = {
        ...vipProbe.probe,
        intervalMs: Math.max(minIntervalMs, vipProbe.probe.intervalMs),
      };
      return [{ id, probe, tenant: server.owner.namespace, policy, start: initialCheckState }];
    });
    checks.push(...listPortChecks(faults, desired));
    if (checks.length > 0 || !this.#isIdle) this.#checker.setChecks(checks);
    this.#isIdle = checks.length === 0;
  }

  /** Returns the result of the probe through the VIP, or undefined while it proves nothing. */
  vipResultOf(service: string, realServer: string): Reachability | undefined {
    return reachabilityOf(this.#checker.stateOf(formatEntry(service, realServer)));
  }

  /** Returns the result of a TCP connection to the server's own address. */
  portResultOf(service: string, realServer: string): Reachability | undefined {
    return reachabilityOf(this.#checker.stateOf(checkId('port', service, realServer)));
  }

  /** Returns the result of the stand-in: a TCP connection from the VIP to a NAT server, which imitates a client. */
  standInResultOf(service: string, realServer: string): Reachability | undefined {
    return reachabilityOf(this.#checker.stateOf(checkId('stand-in', service, realServer)));
  }

  close(): Promise<void> {
    return this.#checker.close();
  }
}

function checkId(kind: 'port' | 'stand-in', service: string, realServer: string): string {
  return `${kind} of ${formatEntry(service, realServer)}`;
}

/** Returns the port to probe for a fault. Returns undefined if the server's health check already probes that port. */
function findPort({ service, realServer }: ServerFault, { services }: DesiredState): Target | undefined {
  const { key, realServers } = services.get(service) ?? {};
  const server = realServers?.get(realServer);
  if (key?.kind !== 'address' || key.protocol !== 'TCP' || !getsClients(server)) return undefined;
  const { rip, port } = server.key;
  return server.check?.probe.target.port === port ? undefined : { ip: rip, port };
}

/**
 * Lists the TCP checks for servers whose clients fail: to the server's own port, and from the VIP as a stand-in for a
 * client.
 */
function listPortChecks(faults: readonly ServerFault[], desired: DesiredState): readonly Check[] {
  const common = { policy: { ...policy, failureThreshold: 1 }, start: initialCheckState };
  return (['stand-in', 'port'] as const).flatMap((kind) =>
    faults
      .flatMap((fault) => {
        const target = kind === 'port' ? findPort(fault, desired) : fault.clientLikeProbeTarget;
        if (target === undefined) return [];
        const probe: Probe = {
          target,
          spec: { type: 'tcp', settings: {} },
          intervalMs: failingIntervalMs,
          timeoutMs: 2000,
        };
        return [
          {
            ...common,
            id: checkId(kind, fault.service, fault.realServer),
            probe,
            tenant: fault.object.namespace,
          },
        ];
      })
      .slice(0, maxPortProbes),
  );
}

function reachabilityOf(checkState: CheckState | undefined): Reachability | undefined {
  // `isProven` is false until a first probe has decided the state.
  if (checkState?.isProven !== true) return undefined;
  if (checkState.isUp) return isFailing(checkState) ? undefined : 'open';
  if (checkState.reason === 'ConnectionRefused') return 'closed';
  return isFailing(checkState) ? 'silent' : undefined;
}

function isFailing(checkState: CheckState | undefined): boolean {
  return unreachedReasons.has(checkState?.reason);
}
