/**
 * Lets one director at a time change the settings of an established session, because that may restart it. The turn
 * passes on only when the session works again, so a wrong edit stops at the first director.
 *
 * Directors agree on the turn by their own messages, so it also works from files.
 */
import { compareIpAddresses, type Clock, type IpAddress } from '#base';
import { beatMs, ReportExchange, type Peers } from '#peers';

export type TurnPeers = Pick<Peers, 'heard' | 'send' | 'members'>;

/** A director asks for this long before it takes its turn, so that two requests cross even if a message is lost. */
const askMs = 1.5 * beatMs;
/** A silent director may be of an earlier release, which applies an edit at once. */
const silentMs = 15_000;
/** A session counts as working once it has lasted this long with the new settings. */
const steadyMs = 5000;

export class EditTurns {
  readonly #peers: TurnPeers;
  readonly #clock: Clock;
  /** Each list has the protocols of sessions. */
  readonly #exchange: ReportExchange<'up' | 'down' | 'waiting' | 'editing'>;
  #waitingSinceMs: ReadonlyMap<string, number> = new Map();
  /** The sessions in this director's turn, with the time at which each was last edited or down. */
  readonly #editing = new Map<string, number>();

  constructor(peers: TurnPeers, clock: Clock) {
    this.#peers = peers;
    this.#clock = clock;
    this.#exchange = new ReportExchange(peers, 'bgpSessions', clock);
  }

  /**
   * Call it every second.
   * @param sessions.edited the established ones that should get other settings
   * @returns those that must keep their settings for now, with the time since which they wait
   */
  take(sessions: Readonly<Record<'up' | 'down' | 'edited', readonly string[]>>): ReadonlyMap<string, number> {
    const { up, down, edited } = sessions;
    const nowMs = this.#clock.monotonicMs();
    for (const [protocol, sinceMs] of this.#editing)
      if (down.includes(protocol)) this.#editing.set(protocol, nowMs);
      else if (nowMs - sinceMs >= steadyMs) this.#editing.delete(protocol);
    const waiting = new Map<string, number>();
    for (const protocol of edited) {
      const sinceMs = this.#waitingSinceMs.get(protocol) ?? nowMs;
      if (this.#editing.has(protocol) || this.#isNext(protocol, nowMs - sinceMs))
        this.#editing.set(protocol, nowMs);
      else waiting.set(protocol, sinceMs);
    }
    this.#exchange.tell({ up, down, waiting: [...waiting.keys()], editing: [...this.#editing.keys()] });
    return (this.#waitingSinceMs = waiting);
  }

  #isNext(protocol: string, waitedMs: number): boolean {
    const { own, count } = this.#peers.members;
    if (count < 2) return true;
    const reports = [...this.#exchange.read()];
    const whoIs = (state: 'up' | 'down' | 'waiting' | 'editing'): readonly IpAddress[] =>
      reports.flatMap(([ip, report]) => (report[state]?.includes(protocol) === true ? [ip] : []));
    const hasLastSession = whoIs('up').length === 0 && whoIs('down').length > 0;
    return (
      waitedMs >= (reports.length < count - 1 ? silentMs : askMs) &&
      !hasLastSession &&
      whoIs('editing').length === 0 &&
      whoIs('waiting').every((other) => own !== undefined && compareIpAddresses(own, other) < 0)
    );
  }
}
