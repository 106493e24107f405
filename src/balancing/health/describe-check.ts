import { unreachable } from '#base';
import { failureReasons, type FailureReason } from './policy/outcome.ts';
import type { ProbeSpec } from './probe-spec.ts';

const maxTextLength = 80;

/** Names what a check sends, such as `GET /healthz`. Queries and headers are left out, because they may hold a token. */
export function describeCheck(spec: ProbeSpec): string {
  const tls = spec.tls === undefined ? '' : ' over TLS';
  switch (spec.type) {
    case 'http':
    case 'https': {
      const { method, path, additionalRequests } = spec.settings;
      const more = additionalRequests === undefined ? '' : ` and ${additionalRequests.length} more`;
      return `${method} ${shorten(path.replace(/\?.*/, '?…'))}${more}${tls}`;
    }
    case 'grpc':
      return `gRPC Check(${shorten(spec.settings.service)})${tls}`;
    case 'tcp':
      return spec.settings.send === undefined ? 'TCP connect' : 'TCP request';
    case 'udp':
      return 'UDP datagram';
    case 'dns':
      return `DNS ${spec.settings.type} ${quote(spec.settings.name).slice(1, -1)}`;
    case 'smtp':
      return `SMTP EHLO${spec.tls === undefined ? '' : ' and STARTTLS'}`;
    case 'icmp':
      return 'ping';
    case 'script':
      return `script ${spec.settings.name}`;
  }
}

/** Says why a check has failed, such as `404, expected 200-399`. */
export function describeCheckFailure(
  spec: ProbeSpec,
  reason: FailureReason,
  status: string | undefined,
): string {
  const expected = describeExpected(spec, reason);
  return `${status ?? failureReasons[reason]}${expected === undefined ? '' : `, expected ${expected}`}`;
}

/**
 * Says what the check expects, or returns undefined if the reason says enough. For SMTP, the status text already names
 * the expected code, which depends on the step.
 */
function describeExpected(spec: ProbeSpec, reason: FailureReason): string | undefined {
  switch (spec.type) {
    case 'http':
    case 'https': {
      const { statuses, body, additionalRequests } = spec.settings;
      if (additionalRequests !== undefined) return undefined;
      if (reason === 'StatusUnexpected') return statuses.join(' or ');
      if (reason !== 'BodyUnexpected') return undefined;
      if (body?.md5 !== undefined) return `MD5 ${body.md5}`;
      return body?.matches === undefined ? quote(body?.contains ?? '') : `a match of ${quote(body.matches)}`;
    }
    case 'grpc':
      return reason === 'StatusUnexpected' || reason === 'NotServing' ? 'SERVING' : undefined;
    case 'tcp':
    case 'udp': {
      const { expect } = spec.settings;
      if (expect === undefined || (reason !== 'AnswerUnexpected' && reason !== 'AnswerTimeout'))
        return undefined;
      return expect.text === undefined ? `hex ${shorten(expect.hex ?? '')}` : quote(expect.text);
    }
    case 'dns': {
      const { expect } = spec.settings;
      if (reason === 'StatusUnexpected') return 'NOERROR';
      return reason === 'AnswerUnexpected' && expect.length > 0 ? quote(expect.join(', ')) : undefined;
    }
    case 'smtp':
    case 'icmp':
    case 'script':
      return undefined;
    default:
      return unreachable(spec);
  }
}

function shorten(text: string): string {
  return text.length <= maxTextLength ? text : `${text.slice(0, maxTextLength - 1).toWellFormed()}…`;
}

/** Escapes line breaks, so that the text of a user cannot forge a line of the log. */
function quote(text: string): string {
  return JSON.stringify(shorten(text));
}
