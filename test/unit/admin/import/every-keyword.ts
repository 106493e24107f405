/** Every keyword of keepalived that reaches the table, with the spellings and mistakes that it tolerates. */
export const everyKeyword = String.raw`
$SERVER= \
real_server 10.1.0.@{N} @{PORT} { \
  weight $N \
}
$PORT=8080
virtual_server 192.0.2.1 80 {
  protocol tcp
  lb_algo fastest
  lb_kind dr
  persistence_granularity 255.255.255.0
  ~SEQ(N, 1, 3) $SERVER
  real_server 10.1.0.1 8080 { weight 9 }
  @first real_server 10.1.0.4 { uthreshold 100
    lthreshold 50 }
  @^first real_server 10.1.0.5 80 {}
}
virtual_server 192.0.2.1 53
{ ! no protocol
  ops
  weight 7
  lvs_sched mh
  mh-port
  flag-1
  real_server 10.1.0.1 54 { lvs_method DR }
  real_server 10.1.0.2 54 { weight 0 }
}
virtual_server group sites {
  protocol TCP
  sh-port
  lb_algo sh
  sh-fallback
  persistence_timeout
  lvs_method TUN type gue port 6080 csum
  ~LST(N, 1, 2) real_server 10.1.0.@{N} {}
  real_server 10.1.0.3 { lvs_method TUN }
  real_server 2001:db8:1::1 { lvs_method TUN type gre }
}
virtual_server_group sites {
  192.0.2.10-12 80
  192.0.2.10-12 443
  192.0.2.20 8080
}
virtual_server_group six { 2001:db8::9-b 3868 }
virtual_server group six {
  protocol SCTP
  persistence_timeout 50
  real_server 2001:db8:1::1 3869 {}
}
virtual_server 192.0.2.2 80 { protocol TCP
  real_server 10.1.0.1 80 { weight 5;
    uthreshold 70x } }
virtual_server 192.0.2.2 80 { protocol TCP
  real_server 10.1.0.2 80 {
    weight 6${'\u3000'}
  } }
virtual_server 2001:db8::1 80 { protocol TCP
  persistence_granularity 64
  real_server 2001:db8:1::1 80 {} }
virtual_server 192.0.2.3 80 { protocol TCP }
`.replaceAll('@{', '${');
