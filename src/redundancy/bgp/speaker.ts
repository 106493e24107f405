/**
 * Keeps BIRD configured, and reads the state of its sessions. It runs beside the reconcile loop, which never waits for
 * it, so a slow BIRD or Secret delays no change of the kernel.
 *
 * BIRD's configuration also serves as storage: it holds the last good passwords, and the previous settings of a session
 * whose edit has to wait.
 */
import {
  maxAnnouncedPrefixes,
  type AddressPoolResource,
  type BgpPeerResource,
  type BgpPeerSpec,
  type BgpSessionStatus,
} from '#api';
import {
  formatErrorForUser,
  formatTime,
  isEqualJson,
  type Clock,
  type IpAddress,
  type Logger,
  type Timers,
} from '#base';
import { checkBfd, listBfdRouters } from './bfd.ts';
import {
  findUnannounced,
  classifyPoolsBySession,
  warnOfMissingPeers,
  type BgpState,
  type BgpWarning,
} from './bgp-state.ts';
import {
  formatBirdConfiguration,
  formatSettings,
  isUsablePassword,
  readSessions,
} from './bird-configuration.ts';
import type { BirdProcess } from './bird-process.ts';
import { parsePrefixes, parseProtocols, type ProtocolReport } from './bird-replies.ts';
import { EditTurns, type PeerMessaging } from './edit-turns.ts';
import {
  computeSessions,
  listRoutedPools,
  toProtocolName,
  selectPeers,
  type BgpSession,
  type SessionsInput,
} from './sessions.ts';

/** Returns the content of a Secret's key, or a clause that says why it is missing. It never throws. */
export type PasswordReader = (
  reference: NonNullable<BgpPeerSpec['passwordSecretRef']>,
) => Promise<string | { readonly problem: string }>;

type RunningSessions = Pick<SessionsInput, 'running' | 'established'>;

export interface SpeakerInput extends Omit<SessionsInput, 'pools' | 'passwordOf' | keyof RunningSessions> {
  readonly addressPools: readonly AddressPoolResource[];
  /** Whether all objects have been read. Until then, a missing BGPPeer ends no session. */
  readonly isComplete: boolean;
}

export interface SpeakerOptions {
  readonly bird: Pick<BirdProcess, 'configuration' | 'version' | 'ensure' | 'stop' | 'sendCommand'>;
  readonly readPassword: PasswordReader;
  /** `keepBfdPorts` opens the host's firewall for the BFD packets of these routers. */
  readonly host?: { keepBfdPorts(routers: readonly IpAddress[]): void } | undefined;
  /** The other directors. Without them, an edit applies at once. */
  readonly peers?: PeerMessaging | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Called when `state` has changed. */
  readonly onChange: () => void;
}

interface PasswordReading {
  readonly password: string | undefined;
  readonly problem: string | undefined;
  readonly dueMs: number;
}

const checkIntervalMs = 1000;
const needsMultihopMessage =
  'The router is in no subnet of this host. Set multihop in the BGPPeer, or correct its address.';
const passwordRefreshMs = 60_000;
const passwordRetryMs = 15_000;
/**
 * A problem is reported only after this time, because a BIRD that has just started needs a moment to open its socket.
 */
const problemDelayMs = 3000;
/** Only one director at a time edits a session (`EditTurns`). An edit that waits longer for its turn is reported. */
const editWaitWarningMs = 60_000;

export class BgpSpeaker {
  readonly #options: SpeakerOptions;
  readonly #turns: EditTurns | undefined;
  /** The protocol names of the sessions that were established when BIRD last replied. */
  #established: readonly string[] | undefined;
  /** The established sessions whose BFD is not up yet, so that the router may still end them. */
  #awaitingBfd: readonly string[] = [];
  #state: BgpState | undefined;
  /** By the reference to the Secret, as JSON. */
  #passwords = new Map<string, PasswordReading>();
  /**
   * By BIRD protocol name, the first prefixes that each session announces. They are listed again when its `revision`
   * changes.
   */
  #prefixes = new Map<string, { readonly revision: string; readonly list: readonly string[] }>();
  #input: SpeakerInput | undefined;
  #failingSinceMs: number | undefined;
  #currentCheck: Promise<void> | undefined;
  #cancelNextCheck: (() => void) | undefined;
  #isClosed = false;

  constructor(options: SpeakerOptions) {
    this.#options = options;
    this.#turns = options.peers && new EditTurns(options.peers, options.clock);
  }

  /** Undefined if neither a BGPPeer nor a pool asks for BGP. */
  get state(): BgpState | undefined {
    return this.#state;
  }

  /** Whether there is a state to report, a check under way, or a BIRD to stop. */
  get isInUse(): boolean {
    return (
      this.#currentCheck !== undefined || (this.#state ?? this.#options.bird.configuration) !== undefined
    );
  }

  /** Checks now, and then every second for as long as BGP is in use. */
  update(input: SpeakerInput): void {
    this.#input = input;
    if (this.#currentCheck !== undefined || this.#isClosed) return;
    this.#cancelNextCheck?.();
    const { logger, timers } = this.#options;
    this.#currentCheck = this.#check(input)
      .catch((error: unknown) => logger.error('BGP could not be checked', { error }))
      .finally(() => {
        this.#currentCheck = undefined;
        const next = this.#input ?? input;
        if (next !== input) this.update(next);
        else if (this.isInUse && !this.#isClosed)
          this.#cancelNextCheck = timers.after(checkIntervalMs, () => this.update(next));
      });
  }

  /** Stops the checks. BIRD keeps running, with its sessions. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelNextCheck?.();
    await this.#currentCheck;
  }

  async #check(input: SpeakerInput): Promise<void> {
    const { bird, clock } = this.#options;
    await this.#readPasswords(selectPeers(input));
    const pools = listRoutedPools(input.addressPools);
    const names = input.peers.map(({ metadata }) => metadata.name);
    const warnings = warnOfMissingPeers(pools, names);
    // A new process first asks BIRD which sessions are established, so that it does not restart them with an edit.
    if (this.#established === undefined && bird.configuration !== undefined)
      await this.#observe().catch(() => {});
    const running = readSessions(bird.configuration ?? '');
    const current = {
      running,
      established: (this.#established ?? []).filter((protocol) => running.has(protocol)),
    };
    const passwordOf = (peer: BgpPeerResource) => this.#choosePassword(peer, current, warnings);
    const sessions = this.#deferEdits(
      computeSessions({ ...input, ...current, pools, passwordOf }),
      current,
      warnings,
    );
    let reports: ReadonlyMap<string, ProtocolReport> = new Map();
    let problem: string | undefined;
    try {
      // The sessions are reported even if a new configuration cannot be written or loaded.
      await this.#configure(sessions, input).catch((error: unknown) => (problem = formatErrorForUser(error)));
      this.#options.host?.keepBfdPorts(listBfdRouters(bird.configuration));
      if (bird.configuration !== undefined) reports = await this.#observe();
    } catch (error) {
      problem ??= formatErrorForUser(error);
    }
    const nowMs = clock.monotonicMs();
    this.#failingSinceMs = problem === undefined ? undefined : (this.#failingSinceMs ?? nowMs);
    if (nowMs - (this.#failingSinceMs ?? nowMs) < problemDelayMs) problem = undefined;
    else if (reports.size === 0) this.#established = [];
    const statuses = sessions.map((session) => this.#describe(session, reports.get(session.protocol)));
    const bfd = await checkBfd(sessions, statuses, this.#options);
    warnings.push(...bfd.warnings);
    this.#awaitingBfd = bfd.unstableProtocols;
    const hasPeers = names.length > 0;
    const observedSessions = sessions.map((session) => ({
      ...session,
      isEstablished: reports.get(session.protocol)?.state === 'Established',
    }));
    const poolStates = {
      unannounced: findUnannounced(pools, hasPeers, observedSessions),
      ...classifyPoolsBySession(sessions, (session) => this.#isSteady(session)),
    };
    const isInUse = hasPeers || warnings.length > 0;
    this.#publish(isInUse ? { sessions: statuses, problem, warnings, ...poolStates } : undefined);
  }

  /** Whether the session is established, and not at risk from a BFD session that is still coming up. */
  #isSteady({ protocol }: BgpSession): boolean {
    return this.#established?.includes(protocol) === true && !this.#awaitingBfd.includes(protocol);
  }

  /**
   * Only one director at a time edits an established session (`EditTurns`). Until this director's turn, the session
   * keeps its running settings (`kept`), even if the new ones cannot be used (`blocker`).
   */
  #deferEdits(
    sessions: readonly BgpSession[],
    { running, established }: RunningSessions,
    warnings: BgpWarning[],
  ): readonly BgpSession[] {
    const { bird, clock } = this.#options;
    const listProtocols = (matches: (session: BgpSession) => boolean) =>
      sessions.filter(matches).map(({ protocol }) => protocol);
    const isUp = ({ protocol }: BgpSession) => established.includes(protocol);
    const isEdited = (session: BgpSession) =>
      session.blocker !== undefined ||
      formatSettings(session, bird.version) !== running.get(session.protocol)?.settings;
    const waiting = this.#turns?.deferEdits({
      up: listProtocols((session) => this.#isSteady(session)),
      down: listProtocols((session) => !this.#isSteady(session)),
      edited: listProtocols((session) => isUp(session) && session.kept === undefined && isEdited(session)),
    });
    return sessions.map((session) => {
      const sinceMs = waiting?.get(session.protocol);
      if (sinceMs === undefined) return session;
      const message =
        'The session keeps its previous settings until those of the other directors work. If one stays down, ' +
        'correct the BGPPeer or the router. A reset of this session on the router applies the edit at once.';
      if (clock.monotonicMs() - sinceMs >= editWaitWarningMs)
        warnings.push({ kind: 'BGPPeer', name: session.peer, reason: 'BGPEditWaiting', message });
      return { ...session, blocker: undefined, kept: running.get(session.protocol) };
    });
  }

  async #configure(sessions: readonly BgpSession[], { isComplete }: SpeakerInput): Promise<void> {
    const { bird } = this.#options;
    const { configuration } = bird;
    const usable = sessions.filter(({ blocker }) => blocker === undefined);
    const endsSession = [...readSessions(configuration ?? '').keys()].some(
      (protocol) => !usable.some((session) => session.protocol === protocol),
    );
    if (configuration !== undefined && endsSession && !isComplete) await bird.ensure(configuration);
    else if (usable.length > 0) await bird.ensure(formatBirdConfiguration(usable, bird.version));
    else if (configuration !== undefined) await bird.stop();
  }

  /** Reads the state of the sessions. Their routes are listed only after a change, because there may be thousands. */
  async #observe(): Promise<ReadonlyMap<string, ProtocolReport>> {
    const { bird } = this.#options;
    const reports = parseProtocols(await bird.sendCommand('show protocols all'));
    this.#established = [...reports].flatMap(([protocol, { state }]) =>
      state === 'Established' ? protocol : [],
    );
    const before = this.#prefixes;
    this.#prefixes = new Map();
    for (const [protocol, { state, revision }] of reports) {
      if (state !== 'Established') continue;
      const cached = before.get(protocol);
      // The session may have ended since the first command.
      const list =
        cached?.revision === revision
          ? cached.list
          : await bird.sendCommand(`show route export ${protocol}`).then(listFirstPrefixes, () => undefined);
      if (list !== undefined) this.#prefixes.set(protocol, { revision, list });
    }
    return reports;
  }

  #describe(
    { peer, protocol, spec, blocker, kept, needsMultihop }: BgpSession,
    report: ProtocolReport | undefined,
  ): BgpSessionStatus {
    const isEstablished = report?.state === 'Established';
    const last = this.#state?.sessions.find((session) => session.peer === peer);
    const isStateUnchanged = last !== undefined && (last.state === 'Established') === isEstablished;
    // BIRD passes through several states with each attempt to connect. They are all shown as `Connecting`, because each
    // change of the status causes a write.
    const error = isEstablished
      ? undefined
      : (blocker ?? report?.lastError ?? (needsMultihop && needsMultihopMessage));
    return {
      peer,
      address: kept?.address ?? spec.address,
      state: isEstablished ? 'Established' : report === undefined ? 'Idle' : 'Connecting',
      since: isStateUnchanged ? last.since : formatTime(this.#options.clock.wallMs()),
      ...(error !== undefined && { error: error.slice(0, 1024) }),
      announced: isEstablished ? report.exportedRouteCount : 0,
      prefixes: isEstablished ? (this.#prefixes.get(protocol)?.list ?? []) : [],
    };
  }

  async #readPasswords(peers: readonly BgpPeerResource[]): Promise<void> {
    const { readPassword, clock } = this.#options;
    const references = new Map(
      peers.flatMap(({ spec: { passwordSecretRef: reference } }) =>
        reference ? [[JSON.stringify(reference), reference]] : [],
      ),
    );
    const readings = [...references].map(async ([id, reference]): Promise<[string, PasswordReading]> => {
      const last = this.#passwords.get(id);
      if (last !== undefined && clock.monotonicMs() < last.dueMs) return [id, last];
      const { password, problem } = checkPassword(await readPassword(reference));
      const dueMs = clock.monotonicMs() + (problem === undefined ? passwordRefreshMs : passwordRetryMs);
      return [id, { password, problem, dueMs }];
    });
    this.#passwords = new Map(await Promise.all(readings));
  }

  /** A Secret that cannot be read ends no session, even after a restart: BIRD's configuration has the last password. */
  #choosePassword(
    { metadata: { name }, spec }: BgpPeerResource,
    { running, established }: RunningSessions,
    warnings: BgpWarning[],
  ): ReturnType<SessionsInput['passwordOf']> {
    const { password, problem } = this.#passwords.get(JSON.stringify(spec.passwordSecretRef)) ?? {};
    if (password !== undefined) return password;
    const last = running.get(toProtocolName(name))?.password;
    const message = `passwordSecretRef: ${problem ?? 'the Secret is not read yet'}.`;
    const effect =
      last === undefined ? 'The session continues without a password.' : 'The previous password is used.';
    if (last !== undefined || established.includes(toProtocolName(name)))
      warnings.push({
        kind: 'BGPPeer',
        name,
        reason: 'BGPPasswordUnusable',
        message: `${message} ${effect}`,
      });
    return last ?? { problem: message };
  }

  #publish(state: BgpState | undefined): void {
    const { logger, onChange } = this.#options;
    const before = this.#state;
    if (isEqualJson(state, before)) return;
    this.#state = state;
    if (state?.problem !== undefined && state.problem !== before?.problem)
      logger.error('BGP does not work', { reason: state.problem });
    for (const { kind, name, reason, message } of state?.warnings ?? [])
      if (before?.warnings.some((warning) => warning.name === name && warning.message === message) !== true)
        logger.warn(message, { object: `${kind} ${name}`, reason });
    for (const { peer, state: sessionState, error } of state?.sessions ?? []) {
      const last = before?.sessions.find((session) => session.peer === peer);
      if (sessionState === 'Established') {
        if (last?.state !== sessionState) logger.info('the BGP session is established', { peer });
      } else if (last?.state === 'Established' || (error !== undefined && error !== last?.error))
        logger.warn('the BGP session is down', { peer, reason: error });
    }
    onChange();
  }
}

function listFirstPrefixes(reply: string): readonly string[] {
  return parsePrefixes(reply).toSorted().slice(0, maxAnnouncedPrefixes);
}

function checkPassword(found: Awaited<ReturnType<PasswordReader>>): Omit<PasswordReading, 'dueMs'> {
  if (typeof found !== 'string') return { password: undefined, problem: found.problem };
  // Editors and echo add a line break.
  const password = found.replace(/\r?\n$/, '');
  return isUsablePassword(password)
    ? { password, problem: undefined }
    : {
        password: undefined,
        problem: 'the password must have 1 to 80 printable ASCII characters, and no double quote',
      };
}
