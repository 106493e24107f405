/** Starts the programs of `provideExampleServers` on lab hosts, each with the least configuration that its example needs. */
import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { exampleServersRoot } from '../../lab/example-servers.ts';
import { runInLab, type LabHost } from '../../lab/host.ts';

export const certificate = '/tmp/example.crt';
const key = '/tmp/example.key';
/** One unprivileged user for each name that the programs look up. */
const users = { postfix: 64_001, postdrop: 64_002, dovecot: 64_003, dovenull: 64_004, mailbox: 64_005 };

/** Lays the unpacked packages over `/usr` and `/etc`, in this lab only. */
export async function mountPrograms(): Promise<void> {
  const root = resolve(exampleServersRoot);
  const names = ['www', 'mx', 'video'].map((name) => `DNS:${name}.example.org`).join();
  const { code, stderr } = await runInLab([
    'sh',
    '-ec',
    `mount -t overlay -o lowerdir=/usr:${root}/usr none /usr
    mkdir -p /tmp/etc/upper /tmp/etc/work
    mount -t overlay -o lowerdir=/etc:${root}/etc,upperdir=/tmp/etc/upper,workdir=/tmp/etc/work none /etc
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=example \\
      -addext subjectAltName=${names} -keyout ${key} -out ${certificate}`,
  ]);
  assert.equal(code, 0, stderr);
  for (const [name, id] of Object.entries(users)) {
    if (new RegExp(`^${name}:`, 'm').test(readFileSync('/etc/group', 'utf8'))) continue;
    appendFileSync('/etc/passwd', `${name}:x:${id}:${id}::/nonexistent:/usr/sbin/nologin\n`);
    appendFileSync('/etc/group', `${name}:x:${id}:\n`);
  }
}

/** What a host's programs have printed. */
export const logs = new Map<LabHost, string>();

function start(host: LabHost, argv: readonly string[]): void {
  const child = host.spawn(argv);
  for (const stream of [child.stdout, child.stderr])
    stream?.setEncoding('utf8').on('data', (text: string) => logs.set(host, (logs.get(host) ?? '') + text));
}

/** Writes the files of one program, and returns their folder. */
function configure(
  host: LabHost,
  program: string,
  files: (folder: string) => Record<string, string>,
): string {
  const folder = `/tmp/${host.name}-${program}`;
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files(folder))) writeFileSync(`${folder}/${name}`, text);
  return folder;
}

/** Serves pages on 80 and 443, and caches those of `origin` on 3128. Each response names the host. */
export function startNginx(host: LabHost, origin: string): void {
  const folder = configure(host, 'nginx', (own) => ({
    'film.mp4': 'frame'.repeat(40_000),
    'nginx.conf': `daemon off; master_process off; user root; pid ${own}/pid; events {}
      http {
        access_log off;
        ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${own}/${kind};`).join(' ')}
        proxy_cache_path ${own}/cache keys_zone=pages:1m;
        server {
          listen 80; listen 443 ssl; ssl_certificate ${certificate}; ssl_certificate_key ${key};
          location /film { root ${own}; add_header X-Served "${host.name}"; }
          location / { add_header X-Served "${host.name}"; return 200 page; }
        }
        server {
          listen 3128;
          location /healthz { return 200; }
          location / {
            proxy_pass http://${origin}; proxy_cache pages; proxy_cache_valid 1h; proxy_hide_header X-Served;
            add_header X-Served "${host.name} $upstream_cache_status";
          }
        }
      }`,
  }));
  start(host, ['nginx', '-e', 'stderr', '-c', `${folder}/nginx.conf`]);
}

export function startMemcached(host: LabHost): void {
  start(host, ['memcached', '--user=root', '--threads=1', '-o', 'no_lru_maintainer,no_lru_crawler']);
}

export function startRedis(host: LabHost): void {
  const folder = configure(host, 'redis', () => ({}));
  start(host, [
    'redis-server',
    '--dir',
    folder,
    '--protected-mode',
    'no',
    '--hz',
    '1',
    '--dbfilename',
    host.name,
  ]);
}

/** Accepts mail on 2525, 465 and 587, and leaves it in its queue. */
export function startPostfix(host: LabHost): void {
  const folder = configure(host, 'postfix', (own) => ({
    'main.cf': Object.entries({
      compatibility_level: '3.6',
      queue_directory: `${own}/queue`,
      data_directory: `${own}/data`,
      myhostname: `${host.name}.example.org`,
      mydestination: 'example.org',
      inet_protocols: 'ipv4',
      local_recipient_maps: '',
      alias_maps: '',
      smtpd_peername_lookup: 'no',
      smtpd_client_event_limit_exceptions: 'static:all',
      smtpd_tls_security_level: 'may',
      smtpd_tls_chain_files: `${key} ${certificate}`,
      maillog_file: `${own}/log`,
      maillog_file_prefixes: '/tmp',
    })
      .map(([name, value]) => `${name} = ${value}\n`)
      .join(''),
    'master.cf': [
      '2525 inet n - n - - smtpd',
      '587 inet n - n - - smtpd',
      '465 inet n - n - - smtpd -o smtpd_tls_wrappermode=yes',
      'cleanup unix n - n - 0 cleanup',
      'rewrite unix - - n - - trivial-rewrite',
      'tlsmgr unix - - n 1000? 1 tlsmgr',
      'postlog unix-dgram n - n - 1 postlogd',
      '',
    ].join('\n'),
  }));
  for (const name of ['data', 'queue/pid', 'queue/private', 'queue/public', 'queue/incoming']) {
    mkdirSync(`${folder}/${name}`, { recursive: true });
    chownSync(`${folder}/${name}`, users.postfix, users.postdrop);
  }
  start(host, ['/usr/lib/postfix/sbin/master', '-c', folder, '-d']);
}

/** Serves IMAP and POP3 to any user with the password `lab`. */
export function startDovecot(host: LabHost): void {
  const folder = configure(host, 'dovecot', (own) => ({
    'dovecot.conf': `base_dir = ${own}/run
      state_dir = ${own}/state
      log_path = ${own}/log
      protocols = imap pop3
      listen = *
      ssl = no
      disable_plaintext_auth = no
      login_greeting = ${host.name}
      mail_location = maildir:~/mail
      passdb {
        driver = static
        args = password=lab
      }
      userdb {
        driver = static
        args = uid=mailbox gid=mailbox home=${own}/%u
      }
      ${['imap', 'pop3'].map((name) => `service ${name}-login {\nservice_count = 0\nprocess_min_avail = 1\n}`).join('\n')}
      `,
  }));
  chmodSync(folder, 0o777);
  start(host, ['dovecot', '-F', '-c', `${folder}/dovecot.conf`]);
}

/** Responds to every SIP request. A DR server must listen on the VIP, so that its responses come from there. */
export function startKamailio(host: LabHost, addresses: readonly string[]): void {
  const folder = configure(host, 'kamailio', () => ({
    'kamailio.cfg': `children=1
      disable_tcp=yes
      auto_aliases=no
      ${addresses.map((ip) => `listen=udp:${ip}:5060`).join('\n')}
      loadmodule "sl.so"
      request_route { force_rport(); sl_send_reply("200", "${host.name}"); }
      `,
  }));
  start(host, ['kamailio', '-DD', '-E', '-m', '8', '-M', '4', '-Y', folder, '-f', `${folder}/kamailio.cfg`]);
}

/** @returns the file with the messages that it has received */
export function startRsyslog(host: LabHost): string {
  const folder = configure(host, 'rsyslog', (own) => ({
    messages: '',
    'rsyslog.conf': `module(load="imudp") input(type="imudp" port="514")
      global(net.enableDNS="off")
      action(type="omfile" file="${own}/messages")
      `,
  }));
  start(host, ['rsyslogd', '-n', '-i', 'NONE', '-f', `${folder}/rsyslog.conf`]);
  return `${folder}/messages`;
}
