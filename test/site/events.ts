/** What happens to a site, and which open connections the manual promises to keep through it. */
import { sleep } from '../kernel/director-eyes.ts';
import { addVlan, configureUplink, loadFirewall, uplinkOf } from './hosts.ts';
import { clients } from './router.ts';
import type { Scenario } from './scenario.ts';
import { otherServiceOf } from './services.ts';
import type { SiteDirector } from './site.ts';
import type { Method, Row } from './table.ts';

/** The law is checked after each step. */
export interface Step {
  readonly name: string;
  readonly run: () => Promise<unknown>;
  readonly keeps: (method: Method, row: Row) => boolean;
  /** It fails without notice. With BGP, the connections that only it knows may break. */
  readonly lost?: SiteDirector | undefined;
}

/** @param directors the master comes first */
export type SiteEvent = (scenario: Scenario, directors: readonly SiteDirector[]) => readonly Step[];

const all = () => true;
/** Without any rule that needs NAT, the kernel stops translating. See docs/guides/firewalls.md. */
const lostRules: Step['keeps'] = (method) => method !== 'SNAT' && method !== 'Local';
const lostNetwork: Step['keeps'] = (method, row) => method !== 'SNAT' || row.announcement === 'BGP';
const lostHost: Step['keeps'] = (method, row) => lostNetwork(method, row) && row.announcement !== 'single';

/** The master comes last, so that a damaged backup may have to take over. */
function onEach(
  keeps: Step['keeps'],
  act: (director: SiteDirector, scenario: Scenario) => Promise<void>,
): SiteEvent {
  return (scenario, directors) =>
    directors.toReversed().map((director) => ({
      name: `the event on the ${director === directors[0] ? 'master' : 'backup'} ${director.host.name}`,
      run: () => act(director, scenario),
      keeps,
      lost: keeps === lostNetwork ? director : undefined,
    }));
}

export const events: Record<Row['event'], SiteEvent> = {
  restart: onEach(all, (director, { site }) => site.restart(director)),
  'service-added': (scenario) => [
    { name: 'the new service', run: () => scenario.addService(otherServiceOf(scenario.row)), keeps: all },
  ],
  'service-removed': (scenario) => [
    { name: 'the removal', run: () => scenario.removeService('other'), keeps: all },
  ],
  drain: (scenario, [master]) => [
    { name: 'the drain', run: () => scenario.setState(master, 'drained'), keeps: all },
    { name: 'the undrain', run: () => scenario.setState(master, 'serving'), keeps: all },
  ],
  'firewall-reload': onEach(all, ({ host }, { row }) => loadFirewall(host, row)),
  'inserted-accept': onEach(all, async ({ host }) => {
    for (const [family, command] of ['iptables', 'ip6tables'].entries())
      await host.check([command, '-w', '-I', 'INPUT', '!', '-s', clients.banned[family], '-j', 'ACCEPT']);
  }),
  'ruleset-flush': onEach(lostRules, async ({ host }, { row }) => {
    await host.check(['nft', 'flush ruleset']);
    await loadFirewall(host, row);
  }),
  flush: onEach(all, async ({ host }, { row }) => {
    const flush = ['route flush table all proto 76', `addr flush dev ${uplinkOf(row)} scope global`];
    await host.ip([...flush, ...configureUplink(host, row)]);
  }),
  'new-interface': onEach(lostNetwork, async ({ host }, { site, row }) => {
    await host.ip([`link del ${uplinkOf(row)}`]);
    await sleep(3000);
    await (row.vlanOnBond ? host.ip([addVlan]) : site.connect(host, host.uplink, 'clients'));
    await host.ip(configureUplink(host, row));
  }),
  shutdown: (scenario, [master]) => {
    const shutDown = async () => {
      await master.stop();
      master.host.killAll('SIGTERM');
      await sleep(2000);
      await scenario.setState(master, 'off');
    };
    return [
      { name: 'the shutdown', run: shutDown, keeps: lostHost, lost: master },
      { name: 'the boot', run: () => scenario.setState(master, 'serving'), keeps: all },
    ];
  },
};

/** It follows every event. A single director has to take over from itself. */
export const failover: SiteEvent = (scenario, [master, ...backups]) => {
  const run = async () => {
    await scenario.setState(master, 'off');
    if (backups.length === 0) await scenario.setState(master, 'serving');
  };
  return [{ name: `the power cut of ${master.host.name}`, run, keeps: lostHost, lost: master }];
};
