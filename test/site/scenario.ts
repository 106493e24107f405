import { readStatus } from '../kernel/director-eyes.ts';
import { clusterPool } from '../kernel/director-objects.ts';
import { runInLab } from '../lab/host.ts';
import { addressPoolObject } from '../support/objects.ts';
import { ClusterSite } from './cluster-site.ts';
import { prepareHost } from './hosts.ts';
import { addRouter, startBgp } from './router.ts';
import { objectsOf, otherServiceOf, servicesOf, startServers, type Service } from './services.ts';
import { Site, type SiteDirector } from './site.ts';
import type { Row } from './table.ts';

type DirectorState = 'serving' | 'drained' | 'off';

/** The site of a row, and what its administrator expects of it now. */
export class Scenario {
  readonly site: Site;
  readonly row: Row;
  services: readonly Service[] = [];
  /** How long it may take after a step, on the lab's clock, until new clients are served and the status agrees. */
  recoveryMs = 40_000;
  readonly #states = new Map<SiteDirector, DirectorState>();

  private constructor(site: Site, row: Row) {
    this.site = site;
    this.row = row;
  }

  static async layOut(row: Row, directors = row.announcement === 'single' ? 1 : 2): Promise<Scenario> {
    await runInLab(['modprobe', '-a', 'ip_vs', 'nf_conntrack']);
    const site = await (row.Local ? ClusterSite : Site).layOut({
      directors,
      prepare: (host) => prepareHost(host, row),
    });
    if (row.firewall === 'owned') site.settings = { firewall: 'Report' };
    return new Scenario(site, row);
  }

  /** @param failover more fields of it */
  async start(failover: object = {}): Promise<void> {
    const { site, row } = this;
    await addRouter(site);
    await startServers(site, row, site instanceof ClusterSite ? site.pods : []);
    if (row.announcement === 'BGP') await startBgp(site);
    if (row.announcement === 'single') {
      const { ip4, ip6 } = site.network.director.inside;
      for (const server of site.network.realServers)
        await server.ip([ip4, ip6].map((ip) => `route replace default via ${ip}`));
    }
    const announce = row.announcement === 'BGP' ? { routed: {} } : { l2: {} };
    await site.apply('pool', [addressPoolObject('lab', { ...clusterPool, announce })]);
    for (const service of servicesOf(row)) await this.addService(service);
    if (row.event === 'service-removed') await this.addService(otherServiceOf(row));
    await site.start(undefined, { relay: row.relay, ...(!row.NAT && { gatewayAddresses: [] }), ...failover });
  }

  /** Changes a setting that the product leaves to the administrator, but only where the status asks for that. */
  async followAdvice(): Promise<void> {
    for (const director of this.directorsThatAre('serving')) {
      const reasons = new Set(readStatus(director).problems.map(({ reason }) => reason));
      if (reasons.has('StrictConntrack'))
        await director.host.sysctl({ 'net/netfilter/nf_conntrack_tcp_loose': 1 });
      if (reasons.has('PodNetworkUnknown')) await (this.site as ClusterSite).assignPodCidrs();
    }
  }

  addService(service: Service): Promise<void> {
    this.services = [...this.services, service];
    return this.site.apply(service.name, objectsOf(this.site, this.row, service));
  }

  removeService(name: string): Promise<void> {
    this.services = this.services.filter((service) => service.name !== name);
    return this.site.apply(name, []);
  }

  /** The master comes first. With BGP, all are equal. */
  async roles(): Promise<readonly SiteDirector[]> {
    return this.row.announcement === 'VRRP'
      ? await this.site.roles(this.services[0].vips[0])
      : this.site.directors;
  }

  directorsThatAre(state: DirectorState): readonly SiteDirector[] {
    return this.site.directors.filter((director) => (this.#states.get(director) ?? 'serving') === state);
  }

  setState(director: SiteDirector, state: DirectorState): Promise<void> {
    const wasOff = this.#states.get(director) === 'off';
    this.#states.set(director, state);
    if (state === 'off') return this.site.cutPower(director);
    return wasOff
      ? this.site.boot(director)
      : this.site.drain(director, state === 'drained' ? 'drain' : 'undrain');
  }
}
