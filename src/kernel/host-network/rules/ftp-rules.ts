import { unlessEmpty, type Dispatch, type FamilyRules, type RuleTable } from './chain-parts.ts';
import { matchTcpRange } from './source-nat-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Admits a data connection in LVS-GUARD, for the client and port of a PASV or EPSV response only. Leaving that to IPVS
 * would open every unprivileged port of the real servers, because a persistent service on port 21 takes them all
 * (ip_vs_service_find).
 */
export const admitRelatedRule = '-p tcp -m conntrack --ctstate RELATED -j RETURN';

/**
 * Gives control connections conntrack's FTP helper. Without it, `ip_vs_ftp`
 * cannot register the data connections as related (nf_conntrack_expect.c).
 */
export const ftpTree: Dispatch = {
  table: 'raw',
  root: iptablesChains.ftp.name,
  by: 'destination',
  leaf: ({ ftp }) =>
    unlessEmpty(
      ftp.map(
        (range) => `${matchTcpRange('--dport', range)} -m addrtype --dst-type LOCAL -j CT --helper ftp`,
      ),
    ),
};

export function renderFtpHelper({ enter }: FamilyRules): RuleTable | undefined {
  return enter(ftpTree, [
    { chain: 'PREROUTING', rule: `-p tcp -m tcp --tcp-flags SYN,ACK SYN -j ${ftpTree.root}` },
  ]);
}
