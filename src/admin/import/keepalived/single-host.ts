/**
 * Imports a keepalived that has no partner. It uses VRRP only to bring up its addresses, which a director does without
 * failover.
 */
import { ipFamily, isInCidr, maskAddress, type IpAddress } from '#base';
import { behaviourChangeNote, quote, infoNote } from '../notes.ts';
import type { TableService } from '../table/table.ts';
import type { Statement } from './statement.ts';
import { linkLocal, readInstance, type ImportedInstances } from './vrrp-instances.ts';

/**
 * The keywords of the VRRP election. They get a special note here, because the general notes for them assume a second
 * director.
 */
const electionKeywords =
  /^(?:advert_int|(?:uni|m)cast_src_ip|authentication|lvs_sync_daemon\w*|\w*down_timer_adverts|dont_track_primary|interface_up_down_delays)$/;
/** The keywords that react to the VRRP state or change it: notify scripts and tracking. */
const stateKeywords = /^(?:notify(?:_master|_backup|_fault|_stop)?|(?:vrrp_)?track_\w+|vrrp_script)$/;

/**
 * Reads the addresses of the VRRP instances. Those that a virtual server uses are `vips`, and all others are
 * `floating`, including the default gateway of NAT servers.
 * @param host the address that `--directors` names
 */
export function readSingleHostInstances(
  root: Statement,
  services: readonly TableService[],
  host: IpAddress,
): Omit<ImportedInstances, 'failover'> {
  skipFailover(root);
  const [seenAddresses, globals] = [new Set<IpAddress>(), root.readBlocks('global_defs')];
  const addresses = root
    .readBlocks('vrrp_instance')
    .flatMap((block) => readInstance(block, seenAddresses, globals).addresses);
  const ips = addresses.flatMap(({ line, ip, device = '' }) => {
    if (isInCidr(ip, linkLocal))
      return line.skipWithNote(`${ip}. Add link-local addresses to the host itself.`) ?? [];
    const prefixLength = ipFamily(ip) === 'IPv4' ? 24 : 64;
    const message =
      `If ${quote(device)} has no address in the subnet of ${ip}, list that subnet in its uplinks[].cidrs. ` +
      'Otherwise the director puts the address on the interface of the default route.';
    // The file does not say which subnets the host has, except that of its own address.
    if (!isInCidr(host, { address: maskAddress(ip, prefixLength), prefixLength }))
      line.notes.push(behaviourChangeNote(line.at, message));
    return ip;
  });
  const served = new Set(services.flatMap((service) => service.addresses));
  return { vips: ips.filter((ip) => served.has(ip)), floating: ips.filter((ip) => !served.has(ip)) };
}

/** Leaves out the statements that only matter for failover, each with a note for the user. */
function skipFailover(root: Statement): void {
  const vrrpBlocks = [root, ...root.readBlocks('vrrp_instance', 'vrrp_sync_group')];
  for (const line of vrrpBlocks.flatMap(({ children = [] }) => children)) {
    if (stateKeywords.test(line.keyword))
      line.skipWithNote(
        `${line.keyword}. A director without failover has no VRRP state, and keeps its addresses.`,
      );
    else if (line.keyword.startsWith('use_vmac'))
      line.skipWithNote('use_vmac. VIPs use the MAC address of their interface.');
    else if (line.keyword === 'unicast_peer')
      line.skipWithNote('unicast_peer. If a peer still runs, both hold the addresses.');
  }
  // Reading the members marks them as read, so that they get no note as unknown keywords.
  for (const group of root.readBlocks('vrrp_sync_group')) group.readEntries('group');
  for (const line of [...vrrpBlocks, ...root.readBlocks('global_defs')].flatMap(
    ({ children = [] }) => children,
  ))
    if (electionKeywords.test(line.keyword))
      line.skipWithNote(`${line.keyword} is not needed without failover.`, infoNote);
}
