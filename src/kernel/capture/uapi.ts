// include/linux/socket.h, include/uapi/linux/if_ether.h, if_arp.h and if_packet.h
export const SOL_PACKET = 263;
export const ETH_HLEN = 14;
export const ETH_P_ALL = 0x0003;
export const ETH_P_IP = 0x0800;
export const ETH_P_IPV6 = 0x86dd;
export const ARPHRD_ETHER = 1;
export const PACKET_HOST = 0;
export const PACKET_OUTGOING = 4;
export const PACKET_RX_RING = 5;
export const PACKET_STATISTICS = 6;
export const PACKET_VERSION = 10;
export const PACKET_IGNORE_OUTGOING = 23;
export const TPACKET_V2 = 1;
export const TP_STATUS_KERNEL = 0;
export const TP_STATUS_USER = 1;

// include/uapi/linux/filter.h, with SKF_AD_OFF added
export const SKF_AD_PROTOCOL = -0x1000;
export const SKF_AD_PKTTYPE = -0x1000 + 4;
export const SKF_AD_HATYPE = -0x1000 + 28;

// include/uapi/linux/in.h, icmp.h and icmpv6.h
export const IPPROTO_ICMP = 1;
export const IPPROTO_IPIP = 4;
export const IPPROTO_TCP = 6;
export const IPPROTO_UDP = 17;
export const IPPROTO_IPV6 = 41;
export const IPPROTO_GRE = 47;
export const IPPROTO_ICMPV6 = 58;
export const IPPROTO_SCTP = 132;
export const ICMP_DEST_UNREACH = 3;
export const ICMPV6_DEST_UNREACH = 1;

// The flags of TCP (RFC 9293).
export const FIN = 0x01;
export const SYN = 0x02;
export const RST = 0x04;
export const ACK = 0x10;

/** The SCTP chunks INIT, INIT ACK, ABORT and COOKIE ECHO (RFC 9260), as their counterparts in TCP. */
export const tcpFlagsBySctpChunk: ReadonlyMap<number, number> = new Map([
  [1, SYN],
  [2, SYN | ACK],
  [6, RST],
  [10, ACK],
]);
