import type { Agent as HttpAgent } from 'node:http';
import type { Agent as HttpsAgent } from 'node:https';
import { isRecord } from '#base';
import { boundedGet, plainAgent, verifiedAgent } from './bounded-get.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import { loadError } from './load-error.ts';
import { readPrometheusCredentials, type PrometheusOptions } from './prometheus-access.ts';

/** One sample of an instant vector. */
export interface PrometheusSample {
  readonly labels: Readonly<Record<string, unknown>>;
  readonly timestampMs: number;
  /** May be NaN or infinite, as PromQL allows. */
  readonly value: number;
}

const timeoutMs = 5000;
/** Two hundred bytes for each of 20,000 pods. */
const maxBytes = 4 * 1024 * 1024;
/** Limits concurrent queries, because the users who write them may not see the total load on Prometheus. */
const maxQueries = 4;

/** Instant queries to one Prometheus, a few at a time. */
export class PrometheusClient {
  readonly #options: PrometheusOptions;
  readonly #url: URL;
  #agent: HttpAgent | HttpsAgent;
  #ca: string | undefined;
  readonly #queries = new ConcurrencyLimiter(maxQueries);

  constructor(options: PrometheusOptions) {
    this.#options = options;
    this.#url = new URL(options.url);
    this.#agent = this.#url.protocol === 'https:' ? verifiedAgent() : plainAgent();
  }

  /**
   * @returns the samples of an instant vector, evaluated now.
   * @throws LvsError LVS_LOAD_SOURCE, or the signal's reason
   */
  query(query: string, signal?: AbortSignal): Promise<readonly PrometheusSample[]> {
    return this.#queries.run(() => this.#send(query, signal));
  }

  close(): void {
    this.#agent.destroy();
  }

  async #send(query: string, signal: AbortSignal | undefined): Promise<readonly PrometheusSample[]> {
    const { ca, headers, secrets } = readPrometheusCredentials(this.#options);
    if (ca !== this.#ca) {
      this.#agent.destroy();
      this.#agent = verifiedAgent(ca);
      this.#ca = ca;
    }
    const url = this.#url;
    const queryUrl = new URL(`${url.pathname.replace(/\/$/, '')}/api/v1/query`, url);
    queryUrl.searchParams.set('query', query);
    queryUrl.searchParams.set('timeout', `${timeoutMs / 1000}s`);
    const text = await boundedGet({
      source,
      url: queryUrl,
      headers,
      agent: this.#agent,
      timeoutMs: timeoutMs + 500,
      maxBytes,
      explainRejection: (body) => explainRejection(body, secrets),
      signal,
    });
    return parseVector(text);
  }
}

const source = 'Prometheus';

/**
 * Returns why Prometheus has rejected a query. Only the text of a `bad_data` error is shown, which is about the query
 * itself; other errors may quote series of other tenants. Secrets are redacted, because a proxy may quote the request's
 * credentials.
 */
function explainRejection(text: string, secrets: readonly string[]): string | undefined {
  let response: unknown;
  try {
    response = JSON.parse(text);
  } catch {
    return undefined;
  }
  const { errorType, error } = isRecord(response) ? response : {};
  if (errorType === 'bad_data' && typeof error === 'string')
    return secrets
      .reduce((rest, secret) => rest.replaceAll(secret, 'REDACTED'), error)
      .replaceAll(/\p{C}+/gu, ' ')
      .slice(0, maxReasonLength);
  if (errorType === 'timeout') return `the query took more than ${timeoutMs / 1000} s`;
  return errorType === 'execution' ? 'the query failed; run it in Prometheus to see why' : undefined;
}

const maxReasonLength = 300;

function parseVector(text: string): readonly PrometheusSample[] {
  let response: unknown;
  try {
    response = JSON.parse(text);
  } catch (cause) {
    throw loadError(source, 'sent a response that is not JSON', cause);
  }
  const data = isRecord(response) ? response['data'] : undefined;
  if (!isRecord(data) || !Array.isArray(data['result']))
    throw loadError(source, 'sent a response without a result');
  if (data['resultType'] !== 'vector')
    throw loadError(
      source,
      `has a ${String(data['resultType'])} for the query, and an instant vector is needed`,
    );
  return data['result'].flatMap((entry): PrometheusSample[] => {
    if (!isRecord(entry) || !isRecord(entry['metric']) || !Array.isArray(entry['value'])) return [];
    const [seconds, value] = entry['value'] as unknown[];
    return [{ labels: entry['metric'], timestampMs: Number(seconds) * 1000, value: Number(value) }];
  });
}
