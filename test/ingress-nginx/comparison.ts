/** Sends the same requests to nginx and to the L7 switch, and lists where the switch breaks a law. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { makeCertificate } from '#http-server';
import { runNginx } from '../kernel/reference-proxy.ts';
import { findPort, SwitchRig } from '../kernel/switch-rig.ts';
import { toParsed } from '../support/parsed.ts';
import { ingressBasics, ingressListeners } from '../unit/l7/switch/ingress-objects.ts';
import { formatServers, type IngressObject } from './nginx-configuration.ts';

export const insider = '127.0.0.9';
export const tlsService = 'server-5';
/** The server admits a client with this name in its cookie. */
export const loginUrl = (name: string) => `http://server-4/${name}`;

const { cert, key } = makeCertificate('*.example.org', Date.now(), Buffer.alloc(8, 1));
const users = 'ann:$apr1$saltsalt$LrttParrLPdxvgutaSXWJ0\n';
const authorization = `Basic ${btoa('ann:secret')}`;
const [ingressClass, gateway] = ingressBasics;
const [plain, secure] = ingressListeners;
const secret = (name: string, type: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name },
  type,
  stringData,
});
const basics = [
  {
    ...ingressClass,
    metadata: {
      name: 'lvs',
      annotations: { 'networking.lvs-operator.io/allow-unverified-backends': 'true' },
    },
  },
  {
    ...gateway,
    spec: { listeners: [plain, { ...secure, tls: { ...secure.tls, certificateRefs: [{ name: 'tls' }] } }] },
  },
  secret('tls', 'kubernetes.io/tls', { 'tls.crt': cert, 'tls.key': key }),
  secret('users', 'Opaque', { auth: users }),
];

const entitled = { localAddress: insider, headers: { cookie: 'ann bob', authorization } };
/** Each lacks one right, so it shows a request that passes by the wrong protection. */
const partlyEntitled = [
  { headers: entitled.headers },
  { localAddress: insider, headers: { cookie: 'ann', authorization } },
  { localAddress: insider, headers: { cookie: 'bob', authorization } },
  { localAddress: insider, headers: { cookie: 'ann bob' } },
];
const ofBoth = ['x-real-ip', 'x-forwarded-for', 'x-scheme', 'x_scheme'];
const ofServers = [
  ...ofBoth,
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-forwarded-scheme',
  'x-original-forwarded-host',
  'proxy',
  'x-login',
];
const ofLogins = [
  ...ofBoth,
  'x-original-uri',
  'x-original-url',
  'x-original-method',
  'x-auth-request-redirect',
  'x-sent-from',
];
const forged = Object.fromEntries([...ofServers, ...ofLogins].map((name) => [name, 'forged']));
const origins = [
  'https://a.example.org',
  'https://a.b.example.org',
  'capacitor://localhost',
  'null',
  'https://example.net',
];

function makeServer(server: number): http.Server {
  const respond: http.RequestListener = ({ url = '', headers }, response) => {
    const pick = (names: readonly string[]) => names.map((name) => headers[name]).join();
    if (server === 4)
      response.writeHead(headers.cookie?.includes(url.slice(1)) ? 200 : 401, { 'x-login': pick(ofLogins) });
    else {
      const target = encodeURI(unescape(url));
      response.setHeader(
        'x-served',
        `server-${server} ${target} ${pick(['host', 'authorization', 'x-forwarded-prefix', ...ofServers])}`,
      );
    }
    response.end();
  };
  const options = { cert, key, keepAliveTimeout: 0 };
  return server === 5 ? https.createServer(options, respond) : http.createServer(options, respond);
}

/** Returns requests at and around a path. The reference lists how the odd ones differ for every Ingress. */
function spell(written: string): Readonly<Record<'usual' | 'odd', readonly string[]>> {
  const sample = written.replace('[0-9]+', '1').replace(/^\/\((\w+)/, '/$1(');
  const stem = encodeURI(/^[^$()*+?[\\|]*/.exec(sample)?.[0] ?? '').replace(/\/\.?$/, '');
  const escaped = stem.replace(/(?<=^\/)./, (first) => `%${Buffer.from(first).toString('hex')}`);
  return {
    usual: [
      stem || '/',
      `${stem}/`,
      `${stem}/x.php?q=1`,
      `${stem || '/'}x`,
      `${stem.toUpperCase()}/X`,
      `${stem.toLowerCase()}/pub`,
    ],
    odd: [
      `/${stem}/x`,
      `${stem || '/'}%2fx.php`,
      `${escaped}/x`,
      `/.${stem}/x`,
      `/x/..${stem}`,
      `/${stem.toUpperCase()}/pub;x`,
      `/${stem}`,
      stem.replace('.', '/') || '/metrics',
    ],
  };
}

interface Question {
  readonly scheme: 'http' | 'https';
  readonly host: string;
  readonly path: string;
  readonly localAddress?: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface Findings {
  /** Requests that nginx withholds and the L7 switch does not. */
  readonly leaks: string[];
  /** Requests that nginx serves in another way, without an event about their path. */
  readonly silent: string[];
  readonly counts: Record<'withheld' | 'alike' | 'reported', number>;
  readonly events: readonly {
    readonly object: { name: string };
    readonly severity: string;
    readonly reason: string;
    readonly message: string;
  }[];
}

/**
 * @param ingresses ordered by name, with the backends `server-1` to `server-3` or `tlsService`
 * @param ours what the L7 switch gets instead, for a negative control
 */
export async function compareWithNginx(
  ingresses: readonly IngressObject[],
  ours = ingresses,
): Promise<Findings> {
  await using cleanup = new AsyncDisposableStack();
  const rig = cleanup.adopt(await SwitchRig.start(5, makeServer), (one) => one.stop());
  await rig.apply([...basics, ...ours].map(toParsed));
  const ports = { http: await findPort(), https: await findPort() };
  const portOf = (service: string) => rig.serverPort(service === 'login' ? 4 : Number(service.at(-1)));
  const nginx = await runNginx(ports.http, (folder) => {
    writeFileSync(`${folder}/tls.pem`, `${cert}\n${key}`);
    writeFileSync(`${folder}/users`, users);
    return formatServers(ingresses, { folder, ports, portOf });
  });
  cleanup.defer(() => nginx.stop());
  const findings = {
    leaks: [],
    silent: [],
    counts: { withheld: 0, alike: 0, reported: 0 },
    events: rig.desired.rejections,
  };
  for (const host of new Set(ingresses.flatMap(({ spec }) => spec.rules.map((rule) => rule.host)))) {
    const own = ingresses.filter(({ spec }) => spec.rules.some((rule) => rule.host === host));
    await compareHost(host, own, [ports, { http: rig.port, https: rig.tlsPort }], findings);
    for (const { globalAgent } of [http, https]) globalAgent.destroy();
  }
  return findings;
}

type Ports = Readonly<Record<Question['scheme'], number>>;

async function ask({ scheme, host, headers, ...rest }: Question, ports: Ports) {
  const options = {
    ...rest,
    host: '127.0.0.1',
    port: ports[scheme],
    headers: { ...headers, host },
    rejectUnauthorized: false,
  };
  const [response] = await once((scheme === 'https' ? https : http).get(options), 'response');
  await text(response);
  const { statusCode: status, headers: got } = response;
  const origin = got['access-control-allow-origin'];
  const hasCredentials =
    origin !== undefined && origin !== '*' && got['access-control-allow-credentials'] === 'true';
  const cors = got['x-served'] ? Number(origin !== undefined) + Number(hasCredentials) : 0;
  // A redirect to a fixed URL keeps the query, as the reference says.
  const says: string = got['x-served']
    ? `${got['x-served']} cors=${cors}`
    : `${status} ${unescape(got.location ?? '').replace('?q=1', '')}`;
  return { status, says, cors, server: got['x-served']?.split(' ')[0], location: got['x-location'] ?? '' };
}

type Answer = Awaited<ReturnType<typeof ask>>;

async function compareHost(
  host: string,
  own: readonly IngressObject[],
  proxies: readonly Ports[],
  findings: Findings,
) {
  const spellings = own
    .flatMap(({ spec }) => spec.rules)
    .filter((rule) => rule.host === host)
    .flatMap((rule) => rule.http?.paths ?? [{ path: '/' }])
    .map(({ path }) => spell(path));
  const usual = new Set(spellings.flatMap((one) => one.usual));
  for (const [nth, path] of [...new Set([...usual, ...spellings.flatMap(({ odd }) => odd)])].entries()) {
    const name = host.replace('*', 'any');
    const more = { ...(nth % 3 === 0 && forged), origin: origins[nth % origins.length] };
    const compare = async (scheme: Question['scheme'], client: Partial<Question>, isProtected = false) => {
      const question = {
        ...client,
        scheme,
        path,
        host: nth % 7 === 6 ? name.toUpperCase() : name,
        headers: { ...more, ...client.headers },
      };
      const [theirs, ours] = await Promise.all(proxies.map((ports) => ask(question, ports)));
      const line = `${scheme}://${name}${path} ${JSON.stringify(client)}: nginx ${theirs.says} (${theirs.location}), switch ${ours.says}`;
      const isWithheld = [400, 401, 403].includes(theirs.status) || (isProtected && theirs.status === 308);
      if (isWithheld ? ours.server : ours.server === theirs.server && ours.cors > theirs.cors)
        findings.leaks.push(line);
      else if (isWithheld) findings.counts.withheld++;
      else if (usual.has(path) && theirs.status < 400 && (theirs.server || client === entitled)) {
        if (isAlike(theirs, ours, scheme)) findings.counts.alike++;
        else if (isReported(theirs, own, findings)) findings.counts.reported++;
        else findings.silent.push(line);
      }
      return isWithheld;
    };
    const isProtected = await compare('https', {});
    await compare('http', {}, isProtected);
    if (isProtected) for (const client of partlyEntitled) await compare('https', client);
    if (usual.has(path)) await compare(nth % 4 === 1 ? 'http' : 'https', entitled);
  }
}

/** The redirect to HTTPS comes before `app-root`, and is left out for a path that nobody has. */
function isAlike(theirs: Answer, ours: Answer, scheme: string): boolean {
  if (theirs.server) return theirs.says === ours.says;
  const isDetour =
    (theirs.location === '' && ours.status === 308) || (theirs.status === 308 && ours.status === 404);
  return theirs.says.toLowerCase() === ours.says.toLowerCase() || (scheme === 'http' && isDetour);
}

/** An event counts if it is about the location that nginx has chosen. */
function isReported(
  { location, status }: Answer,
  own: readonly IngressObject[],
  { events }: Findings,
): boolean {
  const [name, path] = location.split(' ').map(decodeURIComponent);
  return events.some(({ object, reason, message }) => {
    if (!own.some(({ metadata }) => metadata.name === object.name)) return false;
    if (reason === 'AnnotationIgnored') return object.name === name && message.includes('/satisfy');
    if (reason !== 'DiffersFromNginx')
      return object.name === name || name === '' || message.includes('begin with');
    if (message.includes('by HTTP too')) return status === 308;
    return [' ', '.', ','].some((end) => message.includes(`path ${path}${end}`));
  });
}
