import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { lockIptables } from '../../lab/iptables-lock.ts';
import { compareOutcomes } from './compare-outcomes.ts';
import { layOutHosts, startAll } from './hosts.ts';

compareOutcomes('new source ranges while iptables is locked', {
  right: { withoutRanges: true, outsideRanges: false, admittedAfterwards: true },
  setUp: async (program, context) => {
    const { network, isServed } = await layOutHosts(context);
    await network.client.ip([201, 220].map((host) => `addr add 192.0.2.${host}/24 dev eth0`));
    const director = new LabDirector(network.director, {
      'all.yaml': file(
        labPool,
        virtualService('plain', network.vip4(0)),
        realServer('plain', '198.51.100.11'),
      ),
    });
    let last = 160;
    const add = (...sourceRanges) => {
      const [name, vip] = [`new-${++last}`, `192.0.2.${last}`];
      director.write(
        `${name}.yaml`,
        file(virtualService(name, vip, { sourceRanges }), realServer(name, '198.51.100.11')),
      );
      return vip;
    };
    const observe = async () => {
      const unlock = await lockIptables(network.director);
      const [open, ranged] = [add(), add('192.0.2.200/29')];
      await sleep(60_000);
      const withoutRanges = await isServed(open, { from: '192.0.2.220' });
      const outsideRanges = await isServed(ranged, { from: '192.0.2.220' });
      await unlock();
      await sleep(65_000);
      return {
        withoutRanges,
        outsideRanges,
        admittedAfterwards: await isServed(ranged, { from: '192.0.2.201' }),
      };
    };
    return { processes: await startAll(program, director), observe };
  },
});
