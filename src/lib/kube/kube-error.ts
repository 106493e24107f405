import { isRecord, LvsError, type ErrorCode } from '#base';

export interface KubeErrorFields {
  /** The request: `GET /api/v1/pods`. */
  readonly operation: string;
  /** The HTTP status; undefined if there was no response. */
  readonly status?: number | undefined;
  /** The API server's reason: `AlreadyExists` or `Expired`. */
  readonly reason?: string | undefined;
  readonly retryAfterMs?: number | undefined;
  /** The API server's message. @default the error's message */
  readonly serverMessage?: string;
  readonly cause?: unknown;
}

/** A failed request. `isRetryable`: the same request may succeed later. */
export class KubeError extends LvsError {
  readonly status: number | undefined;
  readonly reason: string | undefined;
  /** The delay that the API server requests before the next attempt. */
  readonly retryAfterMs: number | undefined;

  /** The API server's message, or why there is none, without the request. */
  readonly answer: string;

  constructor(code: ErrorCode, message: string, fields: KubeErrorFields) {
    super(code, message, { operation: fields.operation, cause: fields.cause });
    this.name = 'KubeError';
    this.status = fields.status;
    this.reason = fields.reason;
    this.retryAfterMs = fields.retryAfterMs;
    this.answer = fields.serverMessage ?? message;
  }

  /**
   * Whether the API server rejected the request. That covers the codes `LVS_KUBE_DENIED` (HTTP 401 or 403: a missing
   * permission, a quota, a policy or a webhook) and `LVS_KUBE_REFUSED` (a 4xx without a code of its own, such as for an
   * invalid object). A webhook that does not respond counts too. A terminating namespace does not.
   */
  get isRejection(): boolean {
    if (this.answer.includes('because it is being terminated')) return false;
    if (this.code === 'LVS_KUBE_SERVER') return this.answer.includes('webhook');
    return this.code === 'LVS_KUBE_DENIED' || this.code === 'LVS_KUBE_REFUSED';
  }

  /**
   * Whether the credentials are invalid (401) or a role lacks the permission. The authorizer has one wording for the
   * latter; other denials come from quotas and policies.
   */
  get isRightMissing(): boolean {
    const { code, status, answer: serverMessage } = this;
    return (
      code === 'LVS_KUBE_DENIED' && (status === 401 || / cannot \S+ (resource|path) /.test(serverMessage))
    );
  }

  get isRetryable(): boolean {
    return retryableCodes.has(this.code);
  }
}

const retryableCodes: ReadonlySet<ErrorCode> = new Set([
  'LVS_KUBE_UNREACHABLE',
  'LVS_KUBE_TIMEOUT',
  'LVS_KUBE_THROTTLED',
  'LVS_KUBE_SERVER',
]);

/** The upper limit for a server's Retry-After. */
const maxRetryAfterMs = 120_000;

export function isKubeError(error: unknown, code?: ErrorCode): error is KubeError {
  return error instanceof KubeError && (code === undefined || error.code === code);
}

/**
 * Creates an error from an unsuccessful response.
 * @param body the decoded response; a `Status` object adds details to the status code
 * @param retryAfter the Retry-After header, in seconds; dates are ignored, since the API server does not use them
 */
export function kubeErrorFromResponse(
  operation: string,
  status: number,
  body: unknown,
  retryAfter?: string,
): KubeError {
  const statusObject = isRecord(body) ? body : {};
  const details = isRecord(statusObject['details']) ? statusObject['details'] : {};
  const text =
    typeof statusObject['message'] === 'string'
      ? statusObject['message'].slice(0, 1024)
      : `HTTP status ${status}`;
  return new KubeError(codeOfStatus(status), `${operation}: ${text}`, {
    operation,
    status,
    reason: typeof statusObject['reason'] === 'string' ? statusObject['reason'] : undefined,
    serverMessage: text,
    retryAfterMs: readRetryAfterMs(retryAfter) ?? readRetryAfterMs(details['retryAfterSeconds']),
  });
}

/** Creates an error from a watch event of type ERROR, which contains a `Status`. */
export function kubeErrorFromStatusObject(operation: string, status: unknown): KubeError {
  const code = isRecord(status) && typeof status['code'] === 'number' ? status['code'] : 500;
  return kubeErrorFromResponse(operation, code, status);
}

/** Creates the error for a request that got no complete response. */
export function kubeErrorFromNetwork(operation: string, cause: unknown): KubeError {
  const text = cause instanceof Error ? cause.message : String(cause);
  return new KubeError('LVS_KUBE_UNREACHABLE', `${operation}: ${text}`, {
    operation,
    cause,
    serverMessage: text,
  });
}

export function kubeTimeout(operation: string, timeoutMs: number): KubeError {
  const serverMessage = `no response in ${timeoutMs} ms`;
  return new KubeError('LVS_KUBE_TIMEOUT', `${operation}: ${serverMessage}`, { operation, serverMessage });
}

export function kubeMalformed(operation: string, problem: string): KubeError {
  return new KubeError('LVS_KUBE_MALFORMED', `${operation}: ${problem}`, {
    operation,
    serverMessage: problem,
  });
}

function codeOfStatus(status: number): ErrorCode {
  if (status >= 500) return 'LVS_KUBE_SERVER';
  switch (status) {
    case 401:
    case 403:
      return 'LVS_KUBE_DENIED';
    case 404:
      return 'LVS_KUBE_NOT_FOUND';
    case 408:
      return 'LVS_KUBE_TIMEOUT';
    case 409:
      return 'LVS_KUBE_CONFLICT';
    case 410:
      return 'LVS_KUBE_EXPIRED';
    case 429:
      return 'LVS_KUBE_THROTTLED';
    default:
      // `LVS_KUBE_REFUSED` is any other rejection of the request, such as an invalid object.
      return status >= 400 ? 'LVS_KUBE_REFUSED' : 'LVS_KUBE_MALFORMED';
  }
}

function readRetryAfterMs(seconds: unknown): number | undefined {
  const value = typeof seconds === 'string' && /^\d+$/.test(seconds) ? Number(seconds) : seconds;
  if (typeof value !== 'number' || !(value > 0)) return undefined;
  return Math.min(maxRetryAfterMs, value * 1000);
}
