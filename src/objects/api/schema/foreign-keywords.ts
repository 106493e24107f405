/** These helpers return the name of one of our fields as error messages show it. */
const service = (field: string): string => `spec.${field} of a VirtualService`;
const server = (field: string): string => `spec.${field} of a RealServer`;
const check = (field: string): string => `healthCheck.${field}`;
const director = (field: string): string => `${field} of the DirectorConfiguration`;
const pool = (field: string): string => `spec.${field} of an AddressPool`;
const peer = (field: string): string => `spec.${field} of a BGPPeer`;

/** Our field for each keyword of another load balancer. docs/hosts/import.md has the tables. */
export const foreignKeywords: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  keepalived: {
    virtual_server: service('addresses'),
    virtual_server_group: service('addresses'),
    real_server: server('addresses'),
    lb_algo: service('scheduler'),
    lvs_sched: service('scheduler'),
    lb_kind: service('forwarding.method'),
    lvs_method: service('forwarding.method'),
    persistence_timeout: service('persistence.timeoutSeconds'),
    persistence_granularity: service('persistence.ipv4PrefixLength'),
    'sh-port': service('schedulerFlags'),
    'sh-fallback': service('schedulerFlags'),
    'mh-port': service('schedulerFlags'),
    'mh-fallback': service('schedulerFlags'),
    ops: service('onePacket'),
    inhibit_on_failure: service('onFailure'),
    hysteresis: service('quorum.hysteresis'),
    sorry_server: service('sorryServer'),
    sorry_server_lvs_method: service('sorryServer.forwarding'),
    uthreshold: server('upperThreshold'),
    lthreshold: server('lowerThreshold'),
    delay_loop: check('intervalSeconds'),
    delay_before_retry: check('retryDelaySeconds'),
    connect_timeout: check('timeoutSeconds'),
    connect_port: check('port'),
    retry: check('failureThreshold'),
    nb_get_retry: check('failureThreshold'),
    alpha: check('initialState'),
    TCP_CHECK: check('tcp'),
    HTTP_GET: check('http'),
    SSL_GET: check('https'),
    SMTP_CHECK: check('smtp'),
    DNS_CHECK: check('dns'),
    UDP_CHECK: check('udp'),
    PING_CHECK: check('icmp'),
    MISC_CHECK: check('script'),
    misc_dynamic: check('script.dynamicWeight'),
    vrrp_script: director('scripts'),
    track_script: director('trackedScripts'),
    notify: director('hooks'),
    quorum_up: director('hooks'),
    virtualhost: check('http.host'),
    status_code: check('http.statuses'),
    regex: check('http.body.matches'),
    digest: check('http.body.md5'),
    enable_sni: check('https.tls.serverName'),
    helo_name: check('smtp.heloName'),
    vrrp_instance: director('failover'),
    virtual_ipaddress: service('addresses'),
    virtual_router_id: director('failover.virtualRouterId'),
    advert_int: director('failover.advertMilliseconds'),
    unicast_peer: director('failover.directors'),
    lvs_sync_daemon: director('failover.synchronizeConnections'),
    lvs_timeouts: director('timeouts'),
  },
  ldirectord: {
    virtual: service('addresses'),
    real: server('addresses'),
    fallback: service('sorryServer'),
    persistent: service('persistence.timeoutSeconds'),
    netmask: service('persistence.ipv4PrefixLength'),
    schedflags: service('schedulerFlags'),
    quiescent: service('onFailure'),
    checktype: service('healthCheck'),
    checkinterval: check('intervalSeconds'),
    checktimeout: check('timeoutSeconds'),
    negotiatetimeout: check('timeoutSeconds'),
    failurecount: check('failureThreshold'),
    checkcommand: check('script'),
    checkport: check('port'),
    receive: check('http.body'),
    httpmethod: check('http.method'),
  },
  Kubernetes: {
    selector: server('podSelector'),
    targetPort: service('ports[].targetPort'),
    containerPort: service('ports[].targetPort'),
    sessionAffinity: service('persistence'),
    sessionAffinityConfig: service('persistence.timeoutSeconds'),
    loadBalancerSourceRanges: service('sourceRanges'),
    loadBalancerIP: service('addresses[].ip'),
    externalIPs: service('addresses[].ip'),
    clusterIP: service('addresses[].ip'),
    ipFamilies: service('addressFamilies'),
    ipFamilyPolicy: service('addressFamilies'),
    externalTrafficPolicy: service('forwarding.deliverTo'),
    terminationGracePeriodSeconds: service('drain.timeoutSeconds'),
    readinessProbe: service('healthCheck'),
    livenessProbe: service('healthCheck'),
    initialDelaySeconds: check('initialState'),
    scheme: check('https'),
    httpHeaders: check('http.headers'),
    httpGet: check('http'),
    tcpSocket: check('tcp'),
    periodSeconds: check('intervalSeconds'),
  },
  MetalLB: {
    autoAssign: pool('default'),
    serviceAllocation: pool('namespaces'),
    ipAddressPools: pool('announce'),
    nodeSelectors: pool('announce.l2.allowedNodes'),
    avoidBuggyIPs: pool('addresses'),
    namespaceSelectors: pool('namespaceSelector'),
    'address-pool': service('addresses[].pool'),
    ipAddressPool: service('addresses[].pool'),
    loadBalancerIPs: service('addresses[].ip'),
    'allow-shared-ip': service('addresses[].sharedAs'),
    myASN: peer('localASN'),
    peerASN: peer('asn'),
    peerAddress: peer('address'),
    peerPort: peer('port'),
    holdTime: peer('holdSeconds'),
    keepaliveTime: peer('keepaliveSeconds'),
    connectTime: peer('connectRetrySeconds'),
    ebgpMultiHop: peer('multihop'),
    bfdProfile: peer('bfd'),
    passwordSecret: peer('passwordSecretRef'),
  },
  'other load balancers': {
    addressPoolRef: service('addresses[].pool'),
    algorithm: service('scheduler'),
    backup: server('backup'),
    drain: server('state'),
    maxConnections: server('upperThreshold'),
    maxconn: server('upperThreshold'),
  },
};

/** `lb_algo`, `lb-algo` and `lbAlgo` are one keyword. */
function normalize(word: string): string {
  return word.replaceAll(/[-_]/g, '').toLowerCase();
}

/**
 * Returns the message for an unknown field that is a keyword of another load balancer.
 * @param nearest the field that it may be a misspelling of
 */
export function describeForeignKeyword(key: string, nearest: string | undefined): string | undefined {
  const normalizedKey = normalize(key);
  if (normalizedKey === normalize(nearest ?? '')) return undefined;
  const matches = Object.entries(foreignKeywords).flatMap(([program, keywords]) =>
    Object.entries(keywords)
      .filter(([keyword]) => normalize(keyword) === normalizedKey)
      .map(([keyword, field]) => ({ program, keyword, field })),
  );
  // An exact spelling wins, because `httpGet` of Kubernetes and `HTTP_GET` of keepalived have the same normal form.
  const match = matches.find(({ keyword }) => keyword === key) ?? matches[0];
  return match && `is not a field here; for this keyword of ${match.program}, write ${match.field}`;
}
