import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { createServer as createHttp2Server, createSecureServer, type ServerHttp2Stream } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { TLSSocket, createServer as createTlsServer } from 'node:tls';
import type { FetchedTls, ProbeSpec } from '../../../../../src/balancing/health/probe-spec.ts';
import { prepareTls } from '../../../../../src/balancing/health/probes/tls.ts';
import { makeCertificate } from '../../../lib/kube/certificates.ts';
import { until } from '../../../../support/until.ts';
import { TestServer, probeOnce, countDescriptors, serve } from '../servers.ts';
import { specOf } from '../checks.ts';
import { GracefulCloser } from '../../../../../src/balancing/health/probes/graceful-closer.ts';

const certificate = makeCertificate('server');
const expired = makeCertificate('late', '210101000000Z');
const named = makeCertificate('web', undefined, [
  '192.0.2.1',
  'web.example.org',
  'my_web',
  '*.pods.example.org',
]);
const trusting = { caBundle: certificate.cert };
const blind = { insecureSkipVerify: true };
const http = specOf({ http: {} });
const hex = (text: string) => Buffer.from(text).toString('hex');

interface Case {
  readonly scenario: string;
  readonly spec: ProbeSpec;
  readonly server: () => Promise<TestServer>;
  readonly outcome: string;
  readonly timeoutMs?: number;
}

function cases(list: readonly Case[]): void {
  for (const { scenario, spec, server, outcome, timeoutMs } of list) {
    it(scenario, async () => {
      const running = await server();
      try {
        const asked = await probeOnce(spec, running.port, timeoutMs);
        assert.equal(asked.outcome, outcome);
      } finally {
        await running.stop();
      }
    });
  }
}

/** Reads a little and answers with a text. */
const answer = (text: string) => () => serve((socket) => socket.once('data', () => socket.end(text)));
const greet = (text: string) => () => serve((socket) => socket.write(text));
const silent = () => serve(() => {});
const reset = () => serve((socket) => socket.resetAndDestroy());
/** One byte every few milliseconds, without end. */
const dribble = () =>
  serve((socket) => {
    const timer = setInterval(() => socket.write('x'), 5);
    socket.on('close', () => clearInterval(timer));
  });
/** As much as the socket takes, without end. */
const flood = (head: string) => () =>
  serve((socket) => {
    const pour = () => {
      while (socket.write(Buffer.alloc(65_536, 'x')));
    };
    socket.write(head);
    socket.on('drain', pour);
    pour();
  });

const closedPort = async () => {
  const server = await serve(() => {});
  const { port } = server;
  await server.stop();
  return port;
};

describe('tcp', () => {
  const banner = specOf({ tcp: { expect: { text: '+OK' } } });
  cases([
    { scenario: 'a connection is enough', spec: specOf({ tcp: {} }), server: silent, outcome: 'passed' },
    {
      scenario: 'a banner that comes in pieces',
      spec: banner,
      server: () =>
        serve((socket) => {
          socket.write('x+');
          setTimeout(() => socket.write('OK hi'), 20);
        }),
      outcome: 'passed',
    },
    {
      scenario: 'an answer to what was sent',
      spec: specOf({ tcp: { send: { text: 'PING\r\n' }, expect: { text: '+PONG' } } }),
      server: answer('+PONG\r\n'),
      outcome: 'passed',
    },
    {
      scenario: 'another banner, and the end',
      spec: banner,
      server: () => serve((socket) => socket.end('-ERR')),
      outcome: 'AnswerUnexpected',
    },
    { scenario: 'no banner', spec: banner, server: silent, outcome: 'AnswerTimeout', timeoutMs: 100 },
    {
      scenario: 'a byte now and then',
      spec: banner,
      server: dribble,
      outcome: 'AnswerTimeout',
      timeoutMs: 200,
    },
    { scenario: 'a flood', spec: banner, server: flood(''), outcome: 'AnswerUnexpected' },
    {
      scenario: 'closed without a word',
      spec: banner,
      server: () => serve((socket) => socket.end()),
      outcome: 'ClosedEarly',
    },
    { scenario: 'reset', spec: banner, server: reset, outcome: 'ConnectionReset' },
  ]);

  it('a closed port is refused at once', async () => {
    const { outcome } = await probeOnce(specOf({ tcp: {} }), await closedPort());
    assert.equal(outcome, 'ConnectionRefused');
  });

  it('a plain probe ends with a FIN, and a flood of them with resets, which leave no TIME_WAIT', async () => {
    const ends: string[] = [];
    const server = await serve((socket) =>
      socket
        .resume()
        .on('end', () => ends.push('FIN'))
        .on('error', ({ code }) => ends.push(code)),
    );
    await probeOnce(specOf({ tcp: {} }), server.port);
    await until('it has ended', () => ends.length === 1);
    assert.deepEqual(ends.splice(0), ['FIN']);
    const sockets = Array.from({ length: 150 }, () =>
      connect(server.port, '127.0.0.1').on('error', () => {}),
    );
    await until('all are open', () => server.open === 150 && sockets.every(({ connecting }) => !connecting));
    const closer = new GracefulCloser();
    for (const socket of sockets) closer.close(socket);
    await until('all have ended', () => ends.length >= 150);
    await server.stop();
    assert.equal(ends.filter((end) => end === 'FIN').length, 100);
  });

  it('a server that keeps its half open does not keep our socket', async () => {
    const server = await serve((socket) => void (socket.allowHalfOpen = true));
    const socket = connect(server.port, '127.0.0.1');
    await until('it is open', () => !socket.connecting);
    new GracefulCloser().close(socket);
    await until('it is closed', () => socket.closed);
    await server.stop();
  });
});

describe('http', () => {
  const body = (text: string) => specOf({ http: { body: { contains: text } } });
  const digest = (text: string) => specOf({ http: { body: { md5: hash('md5', text).toUpperCase() } } });
  const large = 'x'.repeat(200_000);
  const ok = 'HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nhello world';
  const several = specOf({ http: { additionalRequests: [{ path: '/b', body: { contains: 'world' } }] } });
  const onB = (text?: string) => () =>
    serve((socket) =>
      socket.once('data', (bytes) => {
        const response = String(bytes).startsWith('GET /b ') ? text : ok;
        if (response !== undefined) socket.end(response);
      }),
    );
  cases([
    { scenario: 'all requests pass', spec: several, server: onB(ok), outcome: 'passed' },
    {
      scenario: 'a further request fails',
      spec: several,
      server: onB(ok.replace('world', 'there')),
      outcome: 'BodyUnexpected',
    },
    {
      scenario: 'a further request hangs',
      spec: several,
      server: onB(),
      outcome: 'AnswerTimeout',
      timeoutMs: 100,
    },
    { scenario: 'a status that is expected', spec: http, server: answer(ok), outcome: 'passed' },
    {
      scenario: 'the digest of the body',
      spec: digest('hello world'),
      server: answer(ok),
      outcome: 'passed',
    },
    {
      scenario: 'the digest of its start',
      spec: digest('hello'),
      server: answer(ok),
      outcome: 'BodyUnexpected',
    },
    {
      scenario: 'the digest of a body above 64 KiB that ends with the connection',
      spec: digest(large),
      server: answer(`HTTP/1.0 200 OK\r\n\r\n${large}`),
      outcome: 'passed',
    },
    {
      scenario: 'one that is not',
      spec: http,
      server: answer('HTTP/1.1 500 No\r\n\r\n'),
      outcome: 'StatusUnexpected',
    },
    { scenario: 'a text in the body', spec: body('o w'), server: answer(ok), outcome: 'passed' },
    {
      scenario: 'a text that is not there',
      spec: body('bye'),
      server: answer(ok),
      outcome: 'BodyUnexpected',
    },
    {
      scenario: 'a pattern',
      spec: specOf({ http: { body: { matches: '^h.*d$' } } }),
      server: answer(ok),
      outcome: 'passed',
    },
    {
      scenario: 'an endless body without the text',
      spec: body('y'),
      server: flood('HTTP/1.1 200 OK\r\n\r\n'),
      outcome: 'BodyUnexpected',
    },
    {
      scenario: 'an endless body that does not matter',
      spec: http,
      server: flood('HTTP/1.1 200 OK\r\n\r\n'),
      outcome: 'passed',
    },
    {
      scenario: 'an endless head',
      spec: http,
      server: flood('HTTP/1.1 200 OK\r\nA: '),
      outcome: 'AnswerTooLarge',
    },
    {
      scenario: 'a head byte by byte',
      spec: http,
      server: dribble,
      outcome: 'AnswerTimeout',
      timeoutMs: 200,
    },
    { scenario: 'silence', spec: http, server: silent, outcome: 'AnswerTimeout', timeoutMs: 100 },
    { scenario: 'reset', spec: http, server: reset, outcome: 'ConnectionReset' },
    {
      scenario: 'closed in the middle',
      spec: body('x'),
      server: answer('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n1'),
      outcome: 'ClosedEarly',
    },
    {
      scenario: 'TLS garbage',
      spec: http,
      server: greet('\x15\x03\x01\x00\x02\x02\x46'),
      outcome: 'AnswerTimeout',
      timeoutMs: 100,
    },
    {
      scenario: 'a bomb in gzip is taken as it is',
      spec: body('0'),
      server: answer('HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 4\r\n\r\n\x1f\x8b\b\0'),
      outcome: 'BodyUnexpected',
    },
  ]);

  it('a redirect is a status and is not followed', async () => {
    const elsewhere = await serve(() => {});
    const location = `http://127.0.0.1:${elsewhere.port}/latest/meta-data`;
    const server = await answer(`HTTP/1.1 302 Found\r\nLocation: ${location}\r\nContent-Length: 0\r\n\r\n`)();
    assert.equal((await probeOnce(http, server.port)).outcome, 'passed');
    assert.equal(
      (await probeOnce(specOf({ http: { statuses: ['200-299'] } }), server.port)).outcome,
      'StatusUnexpected',
    );
    await new Promise((resolve) => setTimeout(resolve, 50));
    assert.equal(elsewhere.connections, 0);
    await server.stop();
    await elsewhere.stop();
  });

  it('sends one request, as the check has it', async () => {
    let seen = '';
    const server = await serve((socket) =>
      socket.on('data', (bytes) => {
        seen += bytes.toString();
        socket.end('HTTP/1.1 204 X\r\n\r\n');
      }),
    );
    const headers = [{ name: 'X-Probe', value: '1' }];
    const spec = specOf({ http: { method: 'HEAD', path: '/ready?x', host: 'shop.example', headers } });
    assert.equal((await probeOnce(spec, server.port)).outcome, 'passed');
    assert.match(seen, /^HEAD \/ready\?x HTTP\/1\.1\r\nHost: shop\.example\r\n[^]*X-Probe: 1\r\n\r\n$/);
    await server.stop();
  });
});

describe('https', () => {
  const serveTls =
    (
      options: { key: string; cert: string; requestCert?: boolean; ca?: string; maxVersion?: 'TLSv1.2' },
      text = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n',
    ) =>
    () => {
      const server = createTlsServer(
        { ...options, rejectUnauthorized: options.requestCert === true },
        (socket) => {
          socket.on('error', () => {});
          socket.once('data', () => socket.end(text));
        },
      );
      return new TestServer(server).start();
    };
  const good = serveTls(certificate);
  const secure = (tls: object, fetched?: Partial<FetchedTls>) => {
    const spec = specOf({ https: { tls } });
    return { ...spec, tls: spec.tls && { ...spec.tls, fetched: fetched && { revision: '1', ...fetched } } };
  };
  const clientCertificate = { certificate: certificate.cert, key: certificate.key };
  cases([
    {
      scenario: 'a certificate that is trusted and for the address',
      spec: secure(trusting),
      server: good,
      outcome: 'passed',
    },
    ...[
      ['192.0.2.1', 'passed'],
      ['WEB.example.org', 'passed'],
      ['my_web', 'passed'],
      ['a.pods.example.org', 'passed'],
      ['192.0.2.2', 'CertificateNameMismatch'],
      ['a.b.pods.example.org', 'CertificateNameMismatch'],
    ].map(([serverName, outcome]) => ({
      scenario: `${serverName} as serverName`,
      spec: secure({ caBundle: named.cert, serverName }),
      server: serveTls(named),
      outcome,
    })),
    {
      scenario: 'one that no trusted authority has signed',
      spec: secure({}),
      server: good,
      outcome: 'CertificateUntrusted',
    },
    {
      scenario: 'one for another name',
      spec: secure({ ...trusting, serverName: 'other.example' }),
      server: good,
      outcome: 'CertificateNameMismatch',
    },
    {
      scenario: 'one that has ended',
      spec: secure({ ...trusting, caBundle: expired.cert }),
      server: serveTls(expired),
      outcome: 'CertificateExpired',
    },
    {
      scenario: 'any certificate with insecureSkipVerify',
      spec: secure(blind),
      server: serveTls(expired),
      outcome: 'passed',
    },
    {
      scenario: 'an old version of TLS',
      spec: secure({ ...trusting, minVersion: 'TLSv1.3' }),
      server: serveTls({ ...certificate, maxVersion: 'TLSv1.2' }),
      outcome: 'TlsFailed',
    },
    {
      scenario: 'no TLS at all',
      spec: secure(trusting),
      server: greet('HTTP/1.1 400 Bad Request\r\n\r\n'),
      outcome: 'TlsFailed',
    },
    {
      scenario: 'silence in the handshake',
      spec: secure(trusting),
      server: silent,
      outcome: 'AnswerTimeout',
      timeoutMs: 100,
    },
    {
      scenario: 'closed in the handshake',
      spec: secure(trusting),
      server: () => serve((socket) => socket.once('data', () => socket.end())),
      outcome: 'ConnectionReset',
    },
    {
      scenario: 'a client certificate that the server requests',
      spec: secure(trusting, { clientCertificate }),
      server: serveTls({ ...certificate, requestCert: true, ca: certificate.cert }),
      outcome: 'passed',
    },
    {
      scenario: 'authorities that cannot be read',
      spec: secure(trusting, { clientCertificate: { certificate: 'x', key: 'y' } }),
      server: good,
      outcome: 'void Misconfigured',
    },
  ]);

  it('requests the server by name, if the check has one', async () => {
    const names: (string | false | null)[] = [];
    const server = await new TestServer(
      createTlsServer(certificate, (socket) => {
        names.push((socket as TLSSocket & { servername: string | false | null }).servername);
        socket.on('error', () => {});
        socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'));
      }),
    ).start();
    const named = await probeOnce(secure({ ...trusting, serverName: 'server' }), server.port);
    const nameless = await probeOnce(secure(trusting), server.port);
    assert.deepEqual([names, named.outcome, nameless.outcome], [['server', false], 'passed', 'passed']);
    await server.stop();
  });

  it('targets with the same authorities and certificate share the work of reading them', () => {
    const of = (tls: object, fetched?: Partial<FetchedTls>) => {
      const settings = secure({ ...trusting, ...tls }, fetched).tls;
      return settings && prepareTls(settings, [])?.context;
    };
    assert.ok(of({}) !== undefined && of({}) === of({ serverName: 'a.example' }));
    assert.notEqual(of({}), of({ minVersion: 'TLSv1.3' }));
    assert.notEqual(of({}), of({}, { clientCertificate }));
    assert.equal(of({}, { clientCertificate }), of({}, { clientCertificate: { ...clientCertificate } }));
  });

  it('is not probed before the objects that it refers to are read', async () => {
    const server = await good();
    const spec = secure({ caBundleRef: { name: 'ca' } });
    assert.equal((await probeOnce(spec, server.port)).outcome, 'void Misconfigured');
    assert.equal(server.connections, 0);
    await server.stop();
  });

  it('a server that wants a certificate refuses a probe without one', async () => {
    const server = await serveTls({ ...certificate, requestCert: true, ca: certificate.cert })();
    const { full } = await probeOnce(secure(trusting), server.port);
    assert.equal(full.kind, 'failed');
    await server.stop();
  });

  it('tells when the certificate ends', async () => {
    const server = await good();
    const { full } = await probeOnce(secure(trusting), server.port);
    assert.equal(full.kind === 'passed' ? full.certificateEndsMs : 0, Date.UTC(2049, 11, 31, 23, 59, 59));
    await server.stop();
  });
});

describe('grpc', () => {
  const grpc = specOf({ grpc: { service: 'shop' } });
  const respond = (frame: string, trailers: Record<string, string>) => (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    stream.end(Buffer.from(frame, 'hex'));
  };
  const serveGrpc =
    (onStream: (stream: ServerHttp2Stream) => void, isSecure = false) =>
    () => {
      const server = isSecure ? createSecureServer(certificate) : createHttp2Server();
      server.on('sessionError', () => {});
      server.on('session', (session) => session.on('error', () => {}));
      server.on('stream', (stream, headers) =>
        headers[':scheme'] === (isSecure ? 'https' : 'http') ? onStream(stream) : stream.close(),
      );
      return new TestServer(server).start();
    };
  const serving = respond('00000000020801', { 'grpc-status': '0' });
  cases([
    { scenario: 'serving', spec: grpc, server: serveGrpc(serving), outcome: 'passed' },
    {
      scenario: 'serving over TLS',
      spec: specOf({ grpc: { service: 'shop', tls: trusting } }),
      server: serveGrpc(serving, true),
      outcome: 'passed',
    },
    {
      scenario: 'not serving',
      spec: grpc,
      server: serveGrpc(respond('00000000020802', { 'grpc-status': '0' })),
      outcome: 'NotServing',
    },
    {
      scenario: 'an unknown service',
      spec: grpc,
      server: serveGrpc((stream) =>
        stream.respond({ ':status': 200, 'grpc-status': '5' }, { endStream: true }),
      ),
      outcome: 'ServiceUnknown',
    },
    {
      scenario: 'no such method',
      spec: grpc,
      server: serveGrpc((stream) => stream.respond({ ':status': 404 }, { endStream: true })),
      outcome: 'StatusUnexpected',
    },
    {
      scenario: 'no status',
      spec: grpc,
      server: serveGrpc(respond('00000000020801', {})),
      outcome: 'AnswerMalformed',
    },
    {
      scenario: 'more than a status',
      spec: grpc,
      server: serveGrpc(respond('00'.repeat(5000), { 'grpc-status': '0' })),
      outcome: 'AnswerTooLarge',
    },
    {
      scenario: 'HTTP/1.1',
      spec: grpc,
      server: answer('HTTP/1.1 400 Bad Request\r\n\r\n'),
      outcome: 'AnswerMalformed',
    },
    {
      scenario: 'a stream that never ends',
      spec: grpc,
      server: serveGrpc((stream) => stream.respond({ ':status': 200 })),
      outcome: 'AnswerTimeout',
      timeoutMs: 200,
    },
    { scenario: 'silence', spec: grpc, server: silent, outcome: 'AnswerTimeout', timeoutMs: 100 },
  ]);

  it('sends the service in a frame of its protocol', async () => {
    let seen = '';
    const server = await serveGrpc((stream) => {
      stream.on('data', (bytes: Buffer) => (seen += bytes.toString('hex')));
      stream.on('end', () => serving(stream));
    })();
    assert.equal((await probeOnce(grpc, server.port)).outcome, 'passed');
    assert.equal(seen, `00000000060a04${hex('shop')}`);
    await server.stop();
  });
});

describe('smtp', () => {
  const smtp = specOf({ smtp: {} });
  const startTls = specOf({ smtp: { startTls: trusting } });
  /** Answers by the first word of a line; `STARTTLS` goes on inside. */
  const mail =
    (replies: Record<string, string>, greeting = '220 mail\r\n') =>
    () =>
      serve((socket) => {
        socket.write(greeting);
        connection(socket, replies);
      });
  function connection(socket: Socket, replies: Record<string, string>): void {
    socket.on('data', (bytes) => {
      const word = bytes.toString().split(/\s/)[0] ?? '';
      const reply = replies[word];
      if (reply !== undefined) socket.write(reply);
      if (word !== 'STARTTLS' || reply?.startsWith('220') !== true) return;
      socket.removeAllListeners('data');
      const inner = new TLSSocket(socket, { isServer: true, ...certificate });
      inner.on('error', () => {});
      connection(inner, { EHLO: '250 inside\r\n' });
    });
  }
  const full = { EHLO: '250-mail\r\n250 STARTTLS\r\n', STARTTLS: '220 go\r\n' };
  cases([
    { scenario: 'a greeting and an EHLO', spec: smtp, server: mail(full), outcome: 'passed' },
    { scenario: 'STARTTLS', spec: startTls, server: mail(full), outcome: 'passed' },
    {
      scenario: 'STARTTLS that the server does not offer',
      spec: startTls,
      server: mail({ EHLO: '250 mail\r\n' }),
      outcome: 'TlsFailed',
    },
    {
      scenario: 'STARTTLS that is refused',
      spec: startTls,
      server: mail({ ...full, STARTTLS: '454 no\r\n' }),
      outcome: 'StatusUnexpected',
    },
    {
      scenario: 'a server that is not available',
      spec: smtp,
      server: mail({}, '554 no\r\n'),
      outcome: 'StatusUnexpected',
    },
    {
      scenario: 'another protocol',
      spec: smtp,
      server: greet('SSH-2.0-x\r\n'),
      outcome: 'AnswerMalformed',
    },
    { scenario: 'a greeting without end', spec: smtp, server: flood('220'), outcome: 'AnswerMalformed' },
    { scenario: 'no greeting', spec: smtp, server: silent, outcome: 'AnswerTimeout', timeoutMs: 100 },
  ]);
});

describe('whatever a server does', () => {
  it('a thousand probes leave no descriptor and little memory behind', async () => {
    const servers = await Promise.all([
      silent(),
      dribble(),
      reset(),
      flood('HTTP/1.1 200 OK\r\n\r\n')(),
      flood('')(),
      greet('\x16\x03\x03\xff\xff')(),
    ]);
    const specs = [
      specOf({ tcp: { expect: { text: 'never' } } }),
      specOf({ http: { body: { contains: 'never' } } }),
      specOf({ https: { tls: blind } }),
      specOf({ grpc: {} }),
      specOf({ smtp: { startTls: blind } }),
    ];
    const round = () =>
      Promise.all(servers.flatMap(({ port }) => specs.map((spec) => probeOnce(spec, port, 150))));
    for (let i = 0; i < 5; i++) await round();
    const before = { descriptors: countDescriptors(), bytes: process.memoryUsage().rss };
    for (let i = 0; i < 35; i++) await round();
    await new Promise((resolve) => setTimeout(resolve, 100));
    const growth = (process.memoryUsage().rss - before.bytes) / 2 ** 20;
    for (const server of servers) await server.stop();
    await until('the descriptors are closed', () => countDescriptors() <= before.descriptors);
    assert.ok(growth < 100, `${growth.toFixed(0)} MiB more`);
  });
});
