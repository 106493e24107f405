/** Scenarios of test:long that need a boot of their own. */
import { startMonitoring } from './monitoring.ts';
import { useCluster } from './scenario.ts';
import { runAcceptance } from './scenarios/acceptance.ts';
import { announceByBgp } from './scenarios/bgp.ts';
import { applySourceRanges, serveBesideIpvsMode } from './scenarios/kube-proxy.ts';
import { limitIngresses } from './scenarios/ingress.ts';
import { followTutorial } from './scenarios/quick-start.ts';
import { installShop } from './scenarios/shop.ts';
import { keepSourceNat } from './scenarios/source-nat.ts';
import { followRealMetrics } from './scenarios/weights.ts';
import { loseControllers } from './scenarios/lost-node.ts';
import { crashPods } from './scenarios/crashes.ts';
import { queryDashboard } from './scenarios/dashboard.ts';
import { forwardToPods } from './scenarios/forwarding.ts';

const scenario = useCluster();

scenario('the tutorial works as written, and prints what it shows', followTutorial);
scenario('Helm installs two directors and switches', (cluster) => installShop(cluster));
scenario('weights follow the CPU of real pods, by Prometheus and by metrics.k8s.io', followRealMetrics);
scenario('with metrics, the acceptance run tries weights and a planned move too', async (cluster, test) => {
  const stopMonitoring = await startMonitoring(cluster);
  await runAcceptance(cluster, test, true);
  await stopMonitoring();
});
scenario('Prometheus answers the queries of the dashboard', queryDashboard);
for (const method of ['nat', 'dr', 'tun'] as const)
  scenario(`examples/forwarding/${method}.yaml serves pods on and off the master`, (cluster) =>
    forwardToPods(cluster, method),
  );
scenario('limits, denylists and the PROXY protocol begin when SNAT ends', limitIngresses);
scenario('source ranges judge pods and nodes by their own addresses', applySourceRanges);
scenario("VIPs in excludeCIDRs are served beside kube-proxy's ipvs mode", serveBesideIpvsMode);
scenario('BGP with ECMP survives a restart, a drain, a rollout and a power cut', announceByBgp);
scenario('with synchronizeSourceNAT, connections to pods survive the loss of the master', keepSourceNat);
scenario('pods that crash on and off the master refuse no client', crashPods);
scenario('the controllers return after the loss of their only node', loseControllers);
