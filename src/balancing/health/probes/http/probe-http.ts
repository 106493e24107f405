import { createHash } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { misconfiguredProbe, type Attempt, type ProbeFunction, type ProbeEnvironment } from '../attempt.ts';
import { prepareByteSearch, type StreamSearch } from '../byte-search.ts';
import { formatHttpRequest, type HttpSettings } from './http-request.ts';
import { HttpResponseReader, type HttpProgress } from './http-response.ts';
import { preparePattern } from './linear-pattern.ts';
import {
  failed,
  failedWithStatus,
  failureReasons,
  isDecliningClients,
  passed,
  type ProbeOutcome,
} from '../../policy/outcome.ts';
import type { ProbeSpecOf } from '../../probe-spec.ts';
import { SearchQueue } from './search-queue.ts';
import { StreamAttempt, type ProbeConnection } from '../stream-attempt.ts';
import { prepareTls, startTls } from '../tls.ts';

/**
 * The size limit of a body that is compared by its MD5 digest. It is high, because the digest needs the whole body but
 * does not keep it in memory.
 */
const digestLimit = 16 * 1024 * 1024;

/**
 * Prepares the probe of an HTTP or HTTPS check. It avoids `node:http`, which takes up to four times as much CPU per
 * probe.
 */
export function prepareHttp(
  spec: ProbeSpecOf<'http'> | ProbeSpecOf<'https'>,
  environment: ProbeEnvironment,
): ProbeFunction {
  const { settings } = spec;
  const tls = spec.tls && prepareTls(spec.tls, ['http/1.1']);
  if (spec.tls !== undefined && tls === undefined) return misconfiguredProbe;
  const first = prepareRequest(settings, tls, environment);
  const others = (settings.additionalRequests ?? []).map(({ path, host = settings.host, statuses, body }) =>
    prepareRequest({ ...settings, path, host, statuses, body }, tls, environment),
  );
  return others.length === 0 ? first : requireAll([first, ...others]);
}

/** Runs the requests side by side, so that each has the whole timeout. The first that does not pass decides. */
function requireAll(requests: readonly ProbeFunction[]): ProbeFunction {
  return (target, timeoutMs, onOutcome) => {
    const running = new Map<number, Attempt>();
    const pending = new Set(requests.keys());
    const abandon = (): ProbeOutcome => {
      const [outcome] = [...pending].flatMap((index) => {
        const timeoutOutcome = running.get(index)?.abandon();
        return timeoutOutcome === undefined ? [] : withRequestNumber(timeoutOutcome, index);
      });
      pending.clear();
      return outcome ?? failed('AnswerTimeout');
    };
    for (const [index, request] of requests.entries()) {
      if (!pending.has(index)) break;
      const attempt = request(target, timeoutMs, (outcome) => {
        if (!pending.delete(index) || (outcome.kind === 'passed' && pending.size > 0)) return;
        abandon();
        onOutcome(withRequestNumber(outcome, index));
      });
      running.set(index, attempt);
    }
    return { abandon };
  };
}

/**
 * Adds the number of the request to a failure, but only for a wrong response (`isDecliningClients`). A dead server fails all
 * requests, in any order.
 */
function withRequestNumber(outcome: ProbeOutcome, index: number): ProbeOutcome {
  if (outcome.kind !== 'failed' || !isDecliningClients(outcome.reason)) return outcome;
  return { ...outcome, status: `request ${index + 1}: ${outcome.status ?? failureReasons[outcome.reason]}` };
}

function prepareRequest(
  settings: HttpSettings,
  tls: ReturnType<typeof prepareTls>,
  environment: ProbeEnvironment,
): ProbeFunction {
  const startSearch = settings.body && prepareBodySearch(settings.body);
  return (target, timeoutMs, onOutcome) => {
    const request = formatHttpRequest(settings, target);
    const exchange = (socket: Duplex, connection: ProbeConnection) => {
      socket.write(request);
      const search =
        startSearch && new BodySearch(startSearch(), connection, SearchQueue.of(environment.timers));
      readResponse(socket, settings, search, connection.finish);
    };
    return new StreamAttempt({
      target,
      timeoutMs,
      environment,
      onOutcome,
      onConnect: (connection) => {
        if (tls === undefined) return exchange(connection.socket, connection);
        startTls(connection, target, tls, ({ socket, certificateEndsMs }) =>
          exchange(socket, {
            ...connection,
            finish: (outcome) =>
              connection.finish(outcome.kind === 'passed' ? { ...outcome, certificateEndsMs } : outcome),
          }),
        );
      },
    });
  };
}

/** @returns a function that starts a new search */
function prepareBodySearch({
  contains = '',
  matches,
  md5,
}: NonNullable<HttpSettings['body']>): () => StreamSearch {
  if (md5 !== undefined) return () => compareDigest(md5.toLowerCase());
  return matches === undefined ? prepareByteSearch(Buffer.from(contains)) : preparePattern(matches);
}

function compareDigest(md5: string): StreamSearch {
  const hash = createHash('md5');
  return {
    push: (bytes) => {
      hash.update(bytes);
      return false;
    },
    end: () => hash.digest('hex') === md5,
  };
}

function readResponse(
  socket: Duplex,
  { method, statuses, body }: HttpSettings,
  search: BodySearch | undefined,
  finish: (outcome: ProbeOutcome) => void,
): void {
  const limit = body?.md5 === undefined ? undefined : digestLimit;
  const reader = new HttpResponseReader(method, (part) => search?.push(part), limit);
  let hasHead = false;
  const evaluate = (progress: HttpProgress): void => {
    if (progress.kind === 'complete') search?.end();
    else if (progress.kind !== 'failed') return;
    else if (!hasHead) finish(failed(progress.reason));
    // If the body exceeds the limit, only its first part is searched.
    else search?.breakOff(failed(progress.reason === 'AnswerTooLarge' ? 'BodyUnexpected' : progress.reason));
  };
  const takeBody = (bytes: Uint8Array): void => evaluate(reader.pushBody(bytes));
  socket.on('data', (bytes: Buffer) => {
    if (hasHead) return takeBody(bytes);
    const { progress, rest } = reader.pushHead(bytes);
    if (progress.kind !== 'head') return evaluate(progress);
    hasHead = true;
    const { status } = progress;
    if (!statuses.some((range) => isInRange(status, range))) {
      finish(failedWithStatus(String(status)));
    } else if (search === undefined) finish(passed);
    else takeBody(rest);
  });
  socket.once('end', () => evaluate(hasHead ? reader.end() : { kind: 'failed', reason: 'ClosedEarly' }));
}

/**
 * Searches the body of one response, and finishes the probe with the result. A pattern search that needs more than one
 * time slice continues from the `SearchQueue`, so that it delays no other probe.
 */
class BodySearch {
  readonly #search: StreamSearch;
  readonly #connection: ProbeConnection;
  readonly #queue: SearchQueue;
  /** The outcome if there is no match. It is undefined while more bytes may arrive. */
  #outcomeWithoutMatch: ProbeOutcome | undefined;

  constructor(search: StreamSearch, connection: ProbeConnection, queue: SearchQueue) {
    this.#search = search;
    this.#connection = connection;
    this.#queue = queue;
  }

  push(bytes: Uint8Array): void {
    if (!this.#connection.isOver()) this.#conclude(this.#search.push(bytes));
  }

  /** The body is complete. */
  end(): void {
    this.#outcomeWithoutMatch = failed('BodyUnexpected');
    if (!this.#connection.isOver()) this.#conclude(this.#search.end());
  }

  /** No more bytes come, and the body is incomplete. */
  breakOff(outcome: ProbeOutcome): void {
    this.#outcomeWithoutMatch = outcome;
    this.#conclude(false);
  }

  readonly #runSlice = (): void => {
    if (!this.#connection.isOver()) this.#conclude(this.#search.resume?.() === true);
  };

  #conclude(isFound: boolean): void {
    if (isFound) return this.#connection.finish(passed);
    if (this.#search.hasUnsearchedBytes === true) {
      this.#queue.add(this.#runSlice);
      if (this.#outcomeWithoutMatch !== undefined) this.#connection.hangUp();
    } else if (this.#outcomeWithoutMatch !== undefined) this.#connection.finish(this.#outcomeWithoutMatch);
  }
}

/** @param range such as 204 or 200-399 */
function isInRange(status: number, range: string): boolean {
  const [first = '', last = first] = range.split('-');
  return Number(first) <= status && status <= Number(last);
}
