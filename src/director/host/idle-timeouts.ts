import type { DirectorConfiguration } from '#api';
import type { IpvsTimeouts } from '#ipvs';

/** IP_VS_TCP_S_ESTABLISHED in ip_vs_proto_tcp.c. */
export const kernelTcpSeconds = 900;

/**
 * Behind kube-proxy, an idle connection lives for a day, so applications rely on TCP's keep-alive. Linux sends the first
 * after 7,200 s, and the ninth 600 s later.
 */
export const clusterTcpSeconds = 8000;

/** Returns the timeouts to keep. A cluster's default replaces only the kernel's, and not one that an administrator set. */
export function desiredTimeouts(
  { tcpSeconds, tcpFinSeconds, udpSeconds }: DirectorConfiguration['timeouts'],
  current: IpvsTimeouts,
  isInCluster: boolean,
): IpvsTimeouts {
  return {
    tcp: tcpSeconds ?? (isInCluster && current.tcp === kernelTcpSeconds ? clusterTcpSeconds : current.tcp),
    tcpFin: tcpFinSeconds ?? current.tcpFin,
    udp: udpSeconds ?? current.udp,
  };
}
