import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { checkGrpcHealthResponse } from '../../../src/balancing/health/probes/grpc/grpc-codec.ts';
import { HttpResponseReader } from '../../../src/balancing/health/probes/http/http-response.ts';
import { SmtpReplyReader } from '../../../src/balancing/health/probes/smtp/smtp-reply.ts';
import { parseAgentCheck, parseOrca } from '../../../src/balancing/load-sources/server-report.ts';
import { fuzz, type Random } from './fuzz.ts';
import { mutateBytes, mutateText } from './mutations.ts';
import { textsOf } from './samples.ts';

/** Cuts a text into packets. */
function cut(text: string, random: Random): Buffer[] {
  const bytes = Buffer.from(text, 'latin1');
  const cuts = [0, random(bytes.length), random(bytes.length), random(bytes.length)].toSorted(
    (a, b) => a - b,
  );
  return cuts.map((from, index) => bytes.subarray(from, cuts[index + 1])).filter(({ length }) => length > 0);
}

function readHttp(packets: readonly Buffer[]) {
  const body: Uint8Array[] = [];
  const reader = new HttpResponseReader('GET', (bytes) => body.push(bytes));
  let status: number | undefined;
  const outcome = (end: unknown) => ({ status, end, body: Buffer.concat(body).toString('latin1') });
  for (const packet of packets) {
    const head = status === undefined ? reader.pushHead(packet) : undefined;
    if (head?.progress.kind === 'head') ({ status } = head.progress);
    else if (head?.progress.kind === 'failed') return outcome(head.progress);
    const progress = status === undefined ? undefined : reader.pushBody(head?.rest ?? packet);
    if (progress !== undefined && progress.kind !== 'reading') return outcome(progress);
  }
  return outcome(reader.end());
}

describe('fuzzing the responses of real servers', () => {
  it('HTTP, with the same result wherever packets end', () =>
    fuzz({
      samples: [
        ...textsOf(/^GET /),
        'HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n' +
          '3;x=y\r\nall\r\na\r\n is well\r\n\r\n0\r\n\r\n',
        'HTTP/1.0 200 OK\nServer: old\n\nuntil the end',
      ],
      mutate: mutateText,
      parse: (text, random) =>
        assert.deepEqual(readHttp(cut(text, random)), readHttp([Buffer.from(text, 'latin1')])),
    }));

  it('SMTP', () =>
    fuzz({
      samples: [
        '220 mail.example.org ESMTP Postfix (Debian/GNU)\r\n',
        '250-mail.example.org\r\n250-PIPELINING\r\n250-SIZE 10240000\r\n250-STARTTLS\r\n250 CHUNKING\r\n',
        '421 4.3.2 Service shutting down\r\n',
      ],
      mutate: mutateText,
      parse: (text, random) => {
        const reader = new SmtpReplyReader();
        return cut(text, random).map((packet) => reader.push(packet));
      },
    }));

  it('gRPC', () =>
    fuzz({
      samples: [Buffer.from('00000000020801', 'hex')],
      mutate: mutateBytes,
      parse: checkGrpcHealthResponse,
    }));

  it('load reports', () =>
    fuzz({
      samples: [
        'TEXT cpu_utilization=0.3, rps_fractional=10.5, eps=1, named_metrics.queue=4',
        'JSON {"cpu_utilization": 0.3, "application_utilization": 0.5, "rps_fractional": 10}',
        'up 75% maxconn:30 # warm\n',
      ],
      mutate: mutateText,
      parse: (text) => [parseOrca(text), parseAgentCheck(text)],
    }));
});
