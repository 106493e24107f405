import { behaviourChangeNote, notImportedNote, quote, infoNote, type Note } from '../notes.ts';
import type { Statement } from './statement.ts';

/** What to tell the user about keywords that the importer does not read. */
interface KeywordAdvice {
  readonly keywords: RegExp;
  /** Whether it applies, where that depends on a value or on the rest of the file. */
  readonly applies?: (line: Statement) => boolean;
  /** Creates the note, and so decides its kind: dropped, changed or only information. */
  readonly note: typeof notImportedNote;
  readonly text: string;
  /** Whether each statement gets its own note, because each needs its own replacement. */
  readonly isPerStatement?: true;
}

const anyKeywordOf = (pattern: string): RegExp =>
  new RegExp(`^(?:${pattern.trim().replaceAll(/\s+/g, '|')})$`);

function contains({ keyword, children = [] }: Statement, keywords: RegExp): boolean {
  return keywords.test(keyword) || children.some((child) => contains(child, keywords));
}

function rootOf(line: Statement): Statement {
  return line.parent === undefined ? line : rootOf(line.parent);
}

function hasAddressOnOtherLink({ children = [] }: Statement): boolean {
  const vrrpInterface = children.find(({ keyword }) => keyword === 'interface')?.words[0];
  return children
    .flatMap((child) => (child.keyword.startsWith('virtual_ipaddress') ? (child.children ?? []) : []))
    .some((line) =>
      line.words.some((word, index) => line.words[index - 1] === 'dev' && word !== vrrpInterface),
    );
}

/** What to tell the user about each keyword that has no equivalent field in our objects. The first match counts. */
export const keywordAdvice: readonly KeywordAdvice[] = [
  {
    keywords: anyKeywordOf('vrrp_(?:startup_delay|delay_after_boot)'),
    applies: (line) => Number(line.words[0]) > 0,
    note: behaviourChangeNote,
    text: 'A director joins the election as it starts. To wait, add ExecStartPre=/bin/sleep SECONDS to its unit.',
  },
  {
    keywords: anyKeywordOf('(?:vrrp_)?down_timer_adverts'),
    applies: (line) => line.words[0] !== '3',
    note: behaviourChangeNote,
    text: 'A backup takes over after three missed adverts. Scale failover.advertMilliseconds instead.',
  },
  {
    keywords: anyKeywordOf('interface_up_down_delays'),
    note: behaviourChangeNote,
    text: 'A director acts at once when a link fails or returns. failover.preemptDelaySeconds delays the way back.',
  },
  {
    keywords: anyKeywordOf('dont_track_primary'),
    applies: ({ parent }) => parent !== undefined && hasAddressOnOtherLink(parent),
    note: behaviourChangeNote,
    text: 'A director gives up all VIPs when its VRRP link fails. List addresses of the link of the VIPs in --directors.',
  },
  {
    keywords: anyKeywordOf('omega'),
    applies: ({ parent }) => parent !== undefined && contains(parent, /^(?:quorum|notify)_down$/),
    note: behaviourChangeNote,
    text: 'A director that stops runs no ServerDown or QuorumDown hook, because the kernel keeps forwarding.',
  },
  {
    keywords: anyKeywordOf('rs_init_notifies'),
    applies: (line) => contains(rootOf(line), /^notify_(?:up|down)$/),
    note: behaviourChangeNote,
    text: 'ServerUp and ServerDown hooks run only for changes. Those of the quorum run at the start too.',
  },
  {
    keywords: anyKeywordOf('set_supplementary_groups umask'),
    applies: (line) => contains(rootOf(line), /^(?:script|misc_path|notify\w*|quorum_(?:up|down))$/),
    note: behaviourChangeNote,
    text: 'A script has one group, and the umask of the director. Set its group, or UMask= in the unit.',
  },
  {
    keywords: anyKeywordOf(
      String.raw`notify notify_(?:up|down|master\w*|backup|fault|stop|deleted) quorum_(?:up|down) \w*notify_fifo\w* (?:startup|shutdown)_script`,
    ),
    note: notImportedNote,
    isPerStatement: true,
    text: 'Directors have no such event here. The hooks of the DirectorConfiguration come nearest.',
  },
  {
    keywords: anyKeywordOf(String.raw`(?:vrrp_)?track_(?:script|file|process|bfd|group) bfd_instance`),
    note: notImportedNote,
    isPerStatement: true,
    text: 'Write a script that tests this, and list it in trackedScripts.',
  },
  {
    keywords: anyKeywordOf(
      String.raw`notification_email\w* smtp_(?:server|helo_name|connect_timeout|alert\w*) no_\w*email\w*`,
    ),
    note: infoNote,
    text: 'Directors send no mail. Use the Prometheus alerts.',
  },
  {
    keywords: anyKeywordOf(String.raw`enable_(?:snmp\w*|traps|dbus) snmp_\w+ dbus_\w+`),
    note: infoNote,
    text: 'Use the Prometheus metrics, or lvs-operator status.',
  },
  {
    keywords: anyKeywordOf('static_(?:ipaddress|routes|rules) virtual_(?:routes|rules) vrf'),
    note: notImportedNote,
    isPerStatement: true,
    text: 'Put this into the network configuration of each host, because keepalived removes it when it stops.',
  },
  {
    keywords: anyKeywordOf('net_namespace(?:_ipvs)?'),
    note: notImportedNote,
    text: 'Start the director in that network namespace.',
  },
  {
    keywords: anyKeywordOf('authentication auth_(?:hmac|type|pass)'),
    note: infoNote,
    text: 'VRRP version 3 has no password. Directors accept adverts only from the addresses of other directors.',
  },
  {
    keywords: anyKeywordOf('SSL'),
    note: notImportedNote,
    text: 'For a client certificate, set tls.clientCertificateRef in each https check.',
  },
  {
    keywords: anyKeywordOf(String.raw`use_(?:vmac\w*|ipvlan) vmac_\w+`),
    note: notImportedNote,
    text: 'VIPs use the MAC address of their interface, and a new master announces it.',
  },
  {
    keywords: anyKeywordOf('bindto bind_port bind_if fwmark'),
    note: notImportedNote,
    text: 'Probes follow the routing table. To probe a DR or TUN server at the VIP, set through: virtualService.',
  },
  {
    keywords: anyKeywordOf('nftables_ipvs'),
    note: notImportedNote,
    text: 'Each address and port of a group is its own service. portGrouping: Together gives them one firewall mark.',
  },
  {
    keywords: anyKeywordOf('persistence_engine'),
    note: notImportedNote,
    text: 'Persistence is by client address only.',
  },
  {
    keywords: anyKeywordOf('regex_(?:min|max)_offset'),
    note: notImportedNote,
    text: 'body.matches searches the first 64 KiB.',
  },
  {
    keywords: anyKeywordOf('(?:min|max)_reply_length'),
    note: notImportedNote,
    text: 'udp.expect checks the content of a response.',
  },
  {
    keywords: anyKeywordOf('ha_suspend'),
    note: infoNote,
    text: 'A director probes whether or not it holds the VIP.',
  },
  { keywords: anyKeywordOf('http_protocol'), note: infoNote, text: 'Probes use HTTP/1.1.' },
  {
    keywords: anyKeywordOf(String.raw`lvs_flush\w*`),
    note: infoNote,
    text: 'Directors remove only their own entries.',
  },
  {
    keywords: anyKeywordOf(String.raw`track_interface dont_track_primary track_src_ip linkbeat_\w+`),
    note: infoNote,
    text: 'Directors watch the links that have VIPs or gateway addresses.',
  },
  {
    keywords: anyKeywordOf('nat_mask net_mask hashed lvs_id nb_get_retry'),
    note: infoNote,
    text: 'keepalived ignores this here.',
  },
  {
    // These tune keepalived's processes, its logging, and details of VRRP.
    keywords: anyKeywordOf(String.raw`
      router_id instance use_pid_dir child_wait_time \w*process_names? script_user enable_script_security umask
      (?:vrrp|checker|bfd)_(?:priority|rt_priority|no_swap|cpu_affinity|rlimit_\w+) m(?:ax|in)_auto_priority\w*
      \w*_r(?:cv|x)_bufs?\w* reload_\w+ random_seed include_check config_save_dir tmp_config_directory \w+_dump_file
      data_use_instance json_version iproute_\w+ use_symlink_paths set_supplementary_groups (?:checker_)?log_\w+
      \w*_script_timeout \w*notify_priority_changes rs_init_notifies fifo_write_\w+ dynamic_interfaces default_interface
      disable_local_igmp namespace_with_ipsets nftables\w* vrrp_(?:iptables|ipsets|strict|startup_delay|delay_after_boot)
      \w*garp\w* vrrp_gna_interval \w*mcast_(?:group[46]|dst_ip) (?:vrrp_)?version v3_checksum_as_v2 native_ipv6
      \w*_prio_(?:no|send)_advert \w*skip_check_adv_addr \w*check_unicast_src \w*down_timer_adverts \w*timer_expired\w*
      \w*owner_ignore_adverts old_unicast_checksum unicast_(?:ttl|fault_no_peer) strict_mode (?:no_)?accept debug
      promote_secondaries no_virtual_ipaddress global_tracking sync_group_tracking_weight
      warmup omega tls_compliant regex_stack`),
    note: infoNote,
    text: 'Directors do not need this.',
  },
];

/**
 * Returns the notes for the user of a block and of all blocks in it, and adds notes for the statements that the
 * importer has not read. It marks the block as done, so that a later call does not return them again.
 */
export function takeUserNotes(block: Statement): readonly Note[] {
  const notes = block.notes.splice(0);
  if (block.state === 'skipped') return notes;
  block.state = 'skipped';
  const { children = [] } = block;
  const unread = Map.groupBy(
    children.filter(({ state }) => state === 'unread'),
    (line) =>
      keywordAdvice.find((entry) => entry.keywords.test(line.keyword) && entry.applies?.(line) !== false),
  );
  const unreadNotes = [...unread].flatMap(([entry, statements]) => {
    if (entry === undefined) return statements.map((statement) => describeUnknown(statement, block));
    const groups = entry.isPerStatement === true ? statements.map((statement) => [statement]) : [statements];
    return groups.map((group) => {
      const keywords = new Set(group.map(({ keyword }) => keyword.slice(0, 60)));
      return entry.note(group[0]?.at ?? block.at, `${[...keywords].join(', ')}. ${entry.text}`);
    });
  });
  return [
    ...notes,
    ...unreadNotes,
    ...children.filter(({ state }) => state !== 'unread').flatMap(takeUserNotes),
  ];
}

/**
 * Returns the note for a keyword that keepalived does not know either. keepalived logs the keyword and goes on. If a
 * block follows, keepalived reads its contents as part of the enclosing block.
 */
function describeUnknown({ at, keyword, children }: Statement, parent: Statement): Note {
  // Only a plain word is quoted in the note, because other text may be the rest of a broken line with a password.
  const name = /^[A-Za-z][A-Za-z_-]*$/.test(keyword) ? quote(keyword) : 'This';
  const isOutside = parent.keyword === '';
  const fact = `${name} is not a keyword ${isOutside ? 'outside a block' : `in ${quote(parent.keyword)}`}`;
  if (children === undefined || (isOutside && !children.some(hasTopLevelBlock)))
    return infoNote(at, `${fact}, so keepalived ignores it too.`);
  const effect = isOutside
    ? 'reads the blocks in it, so it may serve more'
    : 'ends the enclosing block at its "}", so it may serve less';
  return notImportedNote(at, `${fact}. keepalived ${effect} than the manifests do.`);
}

/** Whether a statement is or contains one of keepalived's top-level blocks. */
function hasTopLevelBlock({ keyword, children }: Statement): boolean {
  return (
    children !== undefined &&
    (/^(?:vrrp_|virtual_server|static_|global_defs)/.test(keyword) || children.some(hasTopLevelBlock))
  );
}
