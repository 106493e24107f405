/** Tells the owner of a service what the host's iptables firewall does with its clients, and what to change. */
import { ipFamily, type IpFamily, type Problem } from '#base';
import type { InputFirewalls } from './firewall/catch-alls.ts';
import { destinationsOf, intersect } from './firewall/destinations.ts';
import { listFindings, type Finding } from './firewall/findings.ts';
import { findUplink } from './routes/uplinks.ts';
import type { ObservedUplink, PortSpan } from './types.ts';

interface Interfaces {
  readonly uplinks: readonly ObservedUplink[];
  /** The interfaces of the default route, on which the clients of routed VIPs arrive. */
  readonly defaultDevices: Readonly<Record<IpFamily, readonly string[]>>;
}

export interface FirewallSurvey extends Interfaces {
  readonly findings: Readonly<Record<IpFamily, readonly Finding[]>>;
}

export function surveyFirewalls(
  firewalls: InputFirewalls,
  { uplinks, defaultDevices, isOpening }: Interfaces & { readonly isOpening: boolean },
): FirewallSurvey {
  const list = (family: IpFamily): readonly Finding[] => {
    const firewall = firewalls[family];
    const devices = new Set([...defaultDevices[family], ...uplinks.map(({ name }) => name)]);
    return firewall === undefined
      ? []
      : [...devices].flatMap((device) => listFindings({ firewall, device, isOpening }));
  };
  return { uplinks, defaultDevices, findings: { IPv4: list('IPv4'), IPv6: list('IPv6') } };
}

export interface FirewallWarning extends Problem {
  readonly remedy: string;
}

interface Affected {
  readonly finding: Finding;
  readonly span: PortSpan;
}

/** A message must fit into the status of a Director. */
const mostCommands = 6;

/** Returns at most one warning of each reason for the ports of one service. */
export function warnOfFirewall(
  survey: FirewallSurvey,
  spans: readonly PortSpan[],
  hasSourceRanges: boolean,
): readonly FirewallWarning[] {
  const affected = spans
    .flatMap((span) => listAffected(survey, span))
    .filter(({ finding }) => !hasSourceRanges || finding.reason === 'FirewallClosed');
  return [...Map.groupBy(affected, ({ finding }) => finding.reason).values()].flatMap((all) =>
    all[0] === undefined ? [] : describe(all[0], [...new Set(all.map(formatAccept))]),
  );
}

function listAffected(
  { findings, uplinks, defaultDevices }: FirewallSurvey,
  span: PortSpan,
): readonly Affected[] {
  const family = ipFamily(span.vip);
  if (findings[family].length === 0) return [];
  const uplink = findUplink(span.vip, uplinks);
  const devices = uplink === undefined ? defaultDevices[family] : [uplink.name];
  const isOnPath = ({ device }: Finding): boolean => devices.length === 0 || devices.includes(device);
  const destinations = destinationsOf(span);
  const among = (some: readonly Finding[]): readonly Affected[] =>
    some.flatMap((finding) =>
      intersect(destinations, finding.destinations).map(({ ports: [port, endPort] }) => ({
        finding,
        span: { ...span, port, endPort },
      })),
    );
  const own = among(findings[family].filter(isOnPath));
  return own.length > 0 ? own : among(findings[family].filter(({ isForAllVips }) => isForAllVips));
}

const formatPorts = ({ port, endPort }: PortSpan): string =>
  port === endPort ? `${port}` : `${port}:${endPort}`;

function formatAccept({ finding, span }: Affected): string {
  const command = ipFamily(span.vip) === 'IPv4' ? 'iptables' : 'ip6tables';
  return `${command} ${finding.insertion} -d ${span.vip} -p ${span.protocol.toLowerCase()} --dport ${formatPorts(span)} -j ACCEPT`;
}

function describe({ finding, span }: Affected, commands: readonly string[]): FirewallWarning {
  const { reason, device, denial, choice } = finding;
  const port = `${span.protocol} port ${formatPorts(span)} of ${span.vip}${commands.length > 1 ? ' and other ports' : ''}`;
  const more = commands.length > mostCommands ? ', do the same for the other ports' : '';
  const open =
    `To admit all clients, run "${commands.slice(0, mostCommands).join('" and "')}"${more}, and save the firewall.` +
    (/-A ufw6?-(?:reject|after)-/.test(denial) ? ' With ufw, use "ufw allow" instead.' : '') +
    (finding.becomesCatchAll
      ? ' That also opens the other services, because they pass a catch-all behind an ACCEPT.'
      : '');
  switch (reason) {
    case 'FirewallClosed':
      return {
        reason,
        message: `The firewall's rule "${denial}" closes ${port} for all clients on ${device}.`,
        remedy: open,
      };
    case 'FirewallRestricts':
      return {
        reason,
        message:
          `The firewall limits ${port} to the clients that "${choice}" spares.` +
          (choice === denial ? '' : ` "${denial}" denies the others.`),
        remedy: `${open} If the limit is intended, confirm it by setting sourceRanges.`,
      };
    case 'FirewallBypassed':
      return {
        reason,
        message: `The firewall's rule "${choice}" admits only some clients to ${port}, but all are served, because the director lets them pass "${denial}".`,
        remedy: 'List the clients to admit in sourceRanges.',
      };
  }
}
