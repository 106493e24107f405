import { createHash } from 'node:crypto';
import { formatErrorForUser, isRecord, type Clock, type Logger } from '#base';
import { RateLimit, type KubeTransport } from '#kube';

/** `unavailable` means that the API server did not respond, or that a limit on reviews was reached. */
export type AccessDecision = 'allowed' | 'unauthenticated' | 'forbidden' | 'unavailable';

export interface AccessReviewOptions {
  readonly transport: Pick<KubeTransport, 'request'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

interface CachedDecision {
  readonly decision: AccessDecision;
  readonly untilMs: number;
}

/** How long a decision is cached. A denial expires sooner, because an administrator may be granting the permission. */
const allowedTtlMs = 60_000;
const deniedTtlMs = 10_000;
/** ServiceAccount tokens are shorter than this. */
const maxTokenLength = 16 * 1024;
/** Allowed and denied decisions have separate caches of this size, so a flood of bad tokens cannot evict valid ones. */
const maxCachedDecisions = 256;
/**
 * The limits of concurrent reviews: in total, for unknown tokens (those that were not allowed before), and for the
 * unknown tokens of one client.
 */
const maxReviews = 48;
const maxUnknownReviews = 32;
const maxUnknownPerClient = 2;
/** Limits the reviews that one client can cause with unknown tokens. */
const unknownTokenRate = { burst: 10, refillMs: 500 };
const timeoutMs = 5000;

/**
 * The audience of the token that a controller sends to directors. The API server rejects such a token for its own
 * requests, so a compromised director cannot use it there.
 */
export const directorAudience = 'networking.lvs-operator.io/directors';
/** These paths require a token for `directorAudience`. Prometheus reads `/metrics` with an ordinary token. */
const directorPaths = new Set(['/v1/counters']);

/**
 * Decides whether the bearer of a token may `get` a path, as other Kubernetes components do: a TokenReview identifies
 * the user, and a SubjectAccessReview for the nonResourceURL applies RBAC.
 *
 * While the API server does not respond, only cached tokens are allowed. Requests with the same token and path share
 * one review, and a flood of unknown tokens causes only bounded memory use and load on the API server.
 */
export class AccessReview {
  readonly #options: AccessReviewOptions;
  readonly #allowed = new Map<string, CachedDecision>();
  readonly #denied = new Map<string, CachedDecision>();
  readonly #runningReviews = new Map<string, Promise<AccessDecision>>();
  /** Running reviews by client. */
  readonly #runningByClient = new Map<string, number>();
  readonly #unknownTokenLimit = new RateLimit(unknownTokenRate);
  #lastFailure = '';

  constructor(options: AccessReviewOptions) {
    this.#options = options;
  }

  /**
   * Never rejects.
   * @param authorization the request header
   * @param client identifies the client. Each has its own share of the reviews, so its bad tokens cannot lock out
   * others.
   */
  async review(authorization: string | undefined, path: string, client = ''): Promise<AccessDecision> {
    const token = /^Bearer +(\S+)$/i.exec(authorization ?? '')?.[1] ?? '';
    if (token === '' || token.length > maxTokenLength) return 'unauthenticated';
    const key = `${createHash('sha256').update(token).digest('base64')} ${path}`;
    const nowMs = this.#options.clock.monotonicMs();
    const allowedEntry = this.#allowed.get(key);
    const cached = allowedEntry ?? this.#denied.get(key);
    if (cached !== undefined && nowMs < cached.untilMs) return cached.decision;
    const running = this.#runningReviews.get(key);
    if (running !== undefined) return running;
    if (allowedEntry === undefined && !this.#mayReviewUnknownToken(client, nowMs)) return 'unavailable';
    if (this.#runningReviews.size >= maxReviews) return 'unavailable';
    this.#runningByClient.set(client, (this.#runningByClient.get(client) ?? 0) + 1);
    const review = this.#review(key, token, path).finally(() => {
      this.#runningReviews.delete(key);
      const remainingCount = (this.#runningByClient.get(client) ?? 1) - 1;
      if (remainingCount === 0) this.#runningByClient.delete(client);
      else this.#runningByClient.set(client, remainingCount);
    });
    this.#runningReviews.set(key, review);
    return review;
  }

  #mayReviewUnknownToken(client: string, nowMs: number): boolean {
    if (this.#runningReviews.size >= maxUnknownReviews) return false;
    if ((this.#runningByClient.get(client) ?? 0) >= maxUnknownPerClient) return false;
    return this.#unknownTokenLimit.take(client, nowMs);
  }

  async #review(key: string, token: string, path: string): Promise<AccessDecision> {
    const { clock, logger } = this.#options;
    let decision: AccessDecision;
    try {
      decision = await this.#decide(token, path);
      this.#lastFailure = '';
    } catch (error) {
      const failure = formatErrorForUser(error);
      if (failure !== this.#lastFailure)
        logger.warn(
          'the API server does not respond to access reviews; new readers of the endpoint are refused',
          { error },
        );
      this.#lastFailure = failure;
      return 'unavailable';
    }
    const isAllowed = decision === 'allowed';
    this.#allowed.delete(key);
    this.#denied.delete(key);
    const untilMs = clock.monotonicMs() + (isAllowed ? allowedTtlMs : deniedTtlMs);
    cacheDecision(isAllowed ? this.#allowed : this.#denied, key, { decision, untilMs });
    return decision;
  }

  /** @throws KubeError */
  async #decide(token: string, path: string): Promise<AccessDecision> {
    const audiences = directorPaths.has(path) ? [directorAudience] : undefined;
    const spec = audiences === undefined ? { token } : { token, audiences };
    const review = await this.#create('authentication.k8s.io', 'TokenReview', spec);
    if (review['authenticated'] !== true || !isRecord(review['user'])) return 'unauthenticated';
    // An authenticator without support for audiences accepts the token, but returns no audience.
    const validAudiences: unknown = review['audiences'];
    if (
      audiences !== undefined &&
      !(Array.isArray(validAudiences) && validAudiences.includes(directorAudience))
    )
      return 'unauthenticated';
    const { username, uid, groups, extra } = review['user'];
    if (typeof username !== 'string') return 'unauthenticated';
    const access = await this.#create('authorization.k8s.io', 'SubjectAccessReview', {
      user: username,
      ...(uid === undefined ? {} : { uid }),
      ...(groups === undefined ? {} : { groups }),
      ...(extra === undefined ? {} : { extra }),
      nonResourceAttributes: { path, verb: 'get' },
    });
    return access['allowed'] === true && access['denied'] !== true ? 'allowed' : 'forbidden';
  }

  /** @returns the status of the created review; empty when it has none. */
  async #create(group: string, kind: string, spec: unknown): Promise<Readonly<Record<string, unknown>>> {
    const response = await this.#options.transport.request({
      method: 'POST',
      path: `/apis/${group}/v1/${kind.toLowerCase()}s`,
      body: { apiVersion: `${group}/v1`, kind, metadata: {}, spec },
      timeoutMs,
    });
    const status = isRecord(response) ? response['status'] : undefined;
    return isRecord(status) ? status : {};
  }
}

/** Drops the oldest entries above the limit. */
function cacheDecision(cache: Map<string, CachedDecision>, key: string, entry: CachedDecision): void {
  cache.set(key, entry);
  for (const oldest of cache.keys()) {
    if (cache.size <= maxCachedDecisions) return;
    cache.delete(oldest);
  }
}
