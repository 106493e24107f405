import { undefinedIfEmpty, type AddressDispatch, type FamilyRules, type RuleTable } from './chain-parts.ts';
import { matchTcpRange } from './source-nat-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Admits an FTP data connection in LVS-GUARD, the chain that rejects the unclaimed ports of a VIP. It passes only for
 * the client and port of a PASV or EPSV response. Leaving that to IPVS would open every unprivileged port of the real
 * servers, because a persistent service on port 21 takes them all (ip_vs_service_find).
 */
export const admitRelatedRule = '-p tcp -m conntrack --ctstate RELATED -j RETURN';

/**
 * Assigns conntrack's FTP helper to control connections, in chains that branch by VIP (dispatch-tree.ts). Without the
 * helper, `ip_vs_ftp` cannot register the data connections as related (nf_conntrack_expect.c).
 */
export const ftpTree: AddressDispatch = {
  table: 'raw',
  root: iptablesChains.ftp.name,
  by: 'destination',
  renderAddress: ({ ftp }) =>
    undefinedIfEmpty(
      ftp.map(
        (range) => `${matchTcpRange('--dport', range)} -m addrtype --dst-type LOCAL -j CT --helper ftp`,
      ),
    ),
};

export function renderFtpHelper({ renderTreeRoot }: FamilyRules): RuleTable | undefined {
  return renderTreeRoot(ftpTree, [
    { chain: 'PREROUTING', rule: `-p tcp -m tcp --tcp-flags SYN,ACK SYN -j ${ftpTree.root}` },
  ]);
}
