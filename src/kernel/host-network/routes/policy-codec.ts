import { ipToBytes, type IpAddress, type IpFamily } from '#base';
import {
  AF_INET,
  AF_INET6,
  NLM_F_CREATE,
  NLM_F_REPLACE,
  type MessageReader,
  type MessageWriter,
} from '#netlink/pure';
import type { RouteRequest } from './rtnetlink-codec.ts';
import {
  FIB_RULE_HDR_LENGTH,
  FRA_FWMARK,
  FRA_FWMASK,
  FRA_IIFNAME,
  FRA_PRIORITY,
  FRA_PROTOCOL,
  FRA_TABLE,
  FR_ACT_TO_TBL,
  RTA_GATEWAY,
  RTA_OIF,
  RTA_TABLE,
  RTM_DELROUTE,
  RTM_DELRULE,
  RTM_GETRULE,
  RTM_NEWROUTE,
  RTM_NEWRULE,
  RTNH_F_ONLINK,
  RTN_LOCAL,
  RTN_UNICAST,
  RTPROT_KERNEL,
  RT_SCOPE_HOST,
  RT_SCOPE_NOWHERE,
  RT_SCOPE_UNIVERSE,
  RT_TABLE_LOCAL,
  RT_TABLE_UNSPEC,
} from './rtnetlink-uapi.ts';
import { vipAddressProtocol, type ObservedLink } from '../types.ts';

/** Policy rules, and the default routes of their tables, as rtnetlink messages. */

/** A rule that sends packets to a table. */
export interface PolicyRule {
  readonly priority: number;
  readonly table: number;
  readonly mark: number | undefined;
  /** The input device to match; undefined matches any. */
  readonly device: string | undefined;
}

type Change = 'RTM_NEWRULE' | 'RTM_DELRULE';
const changes = { RTM_NEWRULE, RTM_DELRULE } as const;

export function listRulesRequest(family: IpFamily): RouteRequest {
  return {
    operation: 'RTM_GETRULE',
    subject: `all rules of ${family}`,
    type: RTM_GETRULE,
    encode: (writer) => writeRuleHeader(writer, family, 0),
  };
}

/** @returns undefined for a message that is not a rule */
export function decodeRule(message: MessageReader): PolicyRule | undefined {
  if (message.type !== RTM_NEWRULE) return undefined;
  let table = message.u8(4);
  let priority = 0;
  let mark: number | undefined;
  let device: string | undefined;
  const attributes = message.attributes(FIB_RULE_HDR_LENGTH, 'RTM_NEWRULE');
  while (attributes.next()) {
    if (attributes.type === FRA_TABLE) table = attributes.u32('FRA_TABLE');
    else if (attributes.type === FRA_PRIORITY) priority = attributes.u32('FRA_PRIORITY');
    else if (attributes.type === FRA_FWMARK) mark = attributes.u32('FRA_FWMARK');
    else if (attributes.type === FRA_IIFNAME) device = attributes.string('FRA_IIFNAME');
  }
  return { priority, table, mark, device };
}

/**
 * Adds or deletes one of our rules. It has priority 0, and is added after the existing rules of that priority. The
 * protocol number that marks our VIPs (`vipAddressProtocol`) marks it as ours too.
 */
export function ownRuleRequest(
  family: IpFamily,
  { mark, mask, table, device }: Pick<PolicyRule, 'mark' | 'table' | 'device'> & { readonly mask?: number },
  change: Change,
): RouteRequest {
  return {
    operation: change,
    subject: `rule to table ${table} of ${family}`,
    type: changes[change],
    ...(change === 'RTM_NEWRULE' ? { flags: NLM_F_CREATE } : {}),
    encode: (writer) => {
      writeRuleHeader(writer, family, FR_ACT_TO_TBL);
      if (device !== undefined) writer.attributeString(FRA_IIFNAME, device);
      writer.attributeU32(FRA_PRIORITY, 0);
      if (mark !== undefined) writer.attributeU32(FRA_FWMARK, mark);
      if (mask !== undefined) writer.attributeU32(FRA_FWMASK, mask);
      writer.attributeU32(FRA_TABLE, table);
      writer.attributeU8(FRA_PROTOCOL, vipAddressProtocol);
    },
  };
}

/**
 * Adds or deletes the rule for the local table. It is identical to the kernel's own, because network managers remove
 * other rules.
 */
export function localRuleRequest(family: IpFamily, change: Change): RouteRequest {
  return {
    operation: change,
    subject: `rule for local addresses of ${family}`,
    type: changes[change],
    ...(change === 'RTM_NEWRULE' ? { flags: NLM_F_CREATE } : {}),
    encode: (writer) => {
      writeRuleHeader(writer, family, FR_ACT_TO_TBL);
      writer.attributeU32(FRA_PRIORITY, 0);
      writer.attributeU32(FRA_TABLE, RT_TABLE_LOCAL);
      writer.attributeU8(FRA_PROTOCOL, RTPROT_KERNEL);
    },
  };
}

/** Sets the only route of a table. @param gateway undefined delivers packets locally */
export function replaceRouteRequest(
  family: IpFamily,
  route: {
    readonly table: number;
    readonly link: Pick<ObservedLink, 'index' | 'name'>;
    readonly gateway: IpAddress | undefined;
  },
): RouteRequest {
  const { table, link, gateway } = route;
  const isLocal = gateway === undefined;
  return {
    operation: 'RTM_NEWROUTE',
    subject: `table ${table} by ${link.name}`,
    type: RTM_NEWROUTE,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    encode: (writer) => {
      writeRouteHeader(writer, family, {
        scope: isLocal && family === 'IPv4' ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE,
        type: isLocal ? RTN_LOCAL : RTN_UNICAST,
        flags: isLocal ? 0 : RTNH_F_ONLINK,
      });
      writer.attributeU32(RTA_TABLE, table);
      if (!isLocal) writer.attributeBytes(RTA_GATEWAY, ipToBytes(gateway));
      writer.attributeU32(RTA_OIF, link.index);
    },
  };
}

export function deleteRouteRequest(family: IpFamily, table: number): RouteRequest {
  return {
    operation: 'RTM_DELROUTE',
    subject: `table ${table}`,
    type: RTM_DELROUTE,
    encode: (writer) => {
      writeRouteHeader(writer, family, { scope: RT_SCOPE_NOWHERE, type: 0, flags: 0 });
      writer.attributeU32(RTA_TABLE, table);
    },
  };
}

/** struct fib_rule_hdr. */
function writeRuleHeader(writer: MessageWriter, family: IpFamily, action: number): void {
  writer.u8(familyNumber(family));
  writer.zeros(6);
  writer.u8(action);
  writer.u32(0);
}

/** struct rtmsg of a route of ours. @param prefixLength 0: a default route */
export function writeRouteHeader(
  writer: MessageWriter,
  family: IpFamily,
  { scope, type, flags }: { readonly scope: number; readonly type: number; readonly flags: number },
  prefixLength = 0,
): void {
  writer.u8(familyNumber(family));
  writer.u8(prefixLength);
  writer.zeros(2);
  writer.u8(RT_TABLE_UNSPEC);
  writer.u8(vipAddressProtocol);
  writer.u8(scope);
  writer.u8(type);
  writer.u32(flags);
}

export function familyNumber(family: IpFamily): number {
  return family === 'IPv4' ? AF_INET : AF_INET6;
}
