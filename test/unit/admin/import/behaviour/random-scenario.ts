import { hash } from 'node:crypto';
import { pairGateway } from '../../../../kernel/director-pair.ts';
import type { inertLines } from './inert-keywords.ts';
import { page, type Scenario } from './site.ts';

const [vip, floating] = ['192.0.2.150', '192.0.2.151'];

const choices = {
  method: ['NAT', 'NAT with a sync group', 'DR'],
  election: ['state MASTER', 'preempt', 'nopreempt'],
  // The priorities are 50 apart.
  weight: ['none', '0', '-60', '-10', '60'],
  check: ['TCP_CHECK', 'HTTP_GET', 'MISC_CHECK'],
  failed: ['deleted', 'inhibit_on_failure', 'expire_nodest_conn'],
  isDivided: [true, false],
  isSynchronized: [true, false],
  hasSorryServer: [true, false],
  hasRoutes: [true, false],
} as const;

export type Features = { readonly [Name in keyof typeof choices]: (typeof choices)[Name][number] };

export function chooseFeatures(seed: number): Features {
  const pick = ([name, values]: [string, readonly unknown[]]) =>
    [name, values[hash('md5', `${seed} ${name}`, 'buffer').readUInt16BE() % values.length]] as const;
  return Object.fromEntries(Object.entries(choices).map(pick)) as Features;
}

type Lines = Partial<typeof inertLines>;

/** @param more further lines of each kind of block */
export function makeScenario(features: Features, more: Lines = {}): Scenario {
  return {
    configure: (host, folder) => `global_defs {
  notification_email_from lb@example.org
  script_user root
  ${features.isSynchronized ? 'lvs_sync_daemon eth1 main' : ''}
  ${more.globals ?? ''}
}
${formatVrrp(features, host, folder, more)}
${formatService(features, folder, more)}`,
    services: [{ vip, port: 80 }],
    vips: features.isDivided ? [vip, floating] : [vip],
    ports: [80, 8080],
    isDirect: features.method === 'DR',
    failure: ({ TCP_CHECK: 'silence', HTTP_GET: 'status', MISC_CHECK: 'file' } as const)[features.check],
    briefMs: 2000,
    intervalMs: 2000,
    detectionMs: 10_000,
    tracks: features.weight !== 'none',
    hasRoutes: features.hasRoutes,
    ...(features.failed === 'expire_nodest_conn' && { sysctls: { 'net/ipv4/vs/expire_nodest_conn': 1 } }),
  };
}

function formatVrrp(
  { method, election, weight, isDivided, hasRoutes }: Features,
  host: number,
  folder: string,
  more: Lines,
): string {
  const instance = (
    name: string,
    id: number,
    device: string,
    isPreferred: boolean,
    lines: string,
  ): string => `
vrrp_instance ${name} {
  ${election === 'state MASTER' && !isPreferred ? 'state BACKUP' : election}
  interface ${device}
  virtual_router_id ${id}
  priority ${isPreferred ? 150 : 100}
  lvs_sync_daemon_inteface eth0
  authentication {
    auth_type PASS
    auth_pass 1111
  }
${more.instance ?? ''}
${lines}
}`;
  const block = (keyword: string, ...lines: string[]): string =>
    `  ${keyword} {\n    ${lines.join('\n    ')}\n  }\n`;
  const main = [
    block('virtual_ipaddress', `${vip}/24`, method === 'NAT' ? `${pairGateway}/24 dev eth1` : ''),
    weight === 'none' ? '' : block('track_script', 'well'),
    hasRoutes ? block('virtual_routes', '203.0.113.0/24 via 198.51.100.11 dev eth1') : '',
    hasRoutes ? block('virtual_rules', 'to 203.0.113.0/24 table 100') : '',
  ];
  const script = [`script "/usr/bin/test ! -e ${folder}/ill-${host}"`, 'interval 2', `weight ${weight}`];
  const hasGroup = method === 'NAT with a sync group';
  return [
    weight === 'none' ? '' : block('vrrp_script well', ...script),
    hasGroup ? block('vrrp_sync_group both', block('group', 'main', 'inside')) : '',
    instance('main', 51, 'eth0', host === 0, main.join('')),
    hasGroup
      ? instance('inside', 52, 'eth1', host === 0, block('virtual_ipaddress', `${pairGateway}/24`))
      : '',
    // With nopreempt, the first director keeps this one too.
    isDivided ? instance('other', 53, 'eth0', host === 1, block('virtual_ipaddress', floating)) : '',
  ].join('\n');
}

function formatService(
  { method, check, failed, hasSorryServer }: Features,
  folder: string,
  more: Lines,
): string {
  const url = (path: string, expected: string): string => `url {\n path ${path}\n ${expected}\n }`;
  const settings = (rip: string): string =>
    ({
      TCP_CHECK: 'connect_port 8080\n connect_timeout 1',
      HTTP_GET: `connect_port 8080\n ${url('/first', `digest ${hash('md5', page)}`)}\n ${url('/second', 'status_code 200')}`,
      MISC_CHECK: `misc_path "/usr/bin/test ! -e ${folder}/down-${rip}"`,
    })[check];
  const servers = ['198.51.100.11', '198.51.100.12'].map(
    (rip, index) => `  real_server ${rip} 80 {
    weight ${index + 1}
    ${check} {
      ${settings(rip)}
      ${more.check ?? ''}
      retry 2
      delay_before_retry 2
    }
  }`,
  );
  return `virtual_server ${vip} 80 {
  delay_loop 2
  lb_algo wrr
  lb_kind ${method === 'DR' ? 'DR' : 'NAT'}
  protocol TCP
  ${more.service ?? ''}
  ${failed === 'inhibit_on_failure' ? failed : ''}
  ${hasSorryServer ? 'sorry_server 127.0.0.1 80\n  sorry_server_lvs_method DR' : ''}
${servers.join('\n')}
}
`;
}
