import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { withoutAdminRaisedSysctls } from '../../../../../src/balancing/plan/changes/stronger-sysctls.ts';
import { servingDirector } from '../world.ts';

describe('a setting of the administrator', () => {
  const settings = {
    conntrack: '1',
    expire_nodest_conn: '1',
    drop_entry: '3',
    secure_tcp: '3',
    sloppy_tcp: '1',
  };
  for (const [name, value] of Object.entries(settings)) {
    it(`${name}=${value} stays, also when a server is deleted`, () => {
      const director = servingDirector({ drain: { timeoutSeconds: 0 } });
      const path = `net/ipv4/vs/${name}`;
      director.host.sysctls.set(path, value);
      assert.deepEqual(director.pass().changes, []);
      director.read({ ...director.input, realServers: [] }).pass();
      director.later(1000).pass();
      assert.equal(director.host.sysctls.get(path), value);
    });
  }

  const cases = [
    ['net/ipv4/vs/amemthresh', '1024', '65536', undefined, 'stays'],
    ['net/ipv4/vs/amemthresh', '4096', '1024', undefined, 'is written'],
    ['net/ipv4/conf/eth0/arp_ignore', '1', '2', undefined, 'stays'],
    ['net/ipv4/conf/eth0/arp_ignore', '1', '3', undefined, 'is written'],
    ['net/ipv4/conf/all/send_redirects', '0', '1', undefined, 'is written'],
    ['net/ipv4/vs/drop_packet', '1', '3', '0', 'stays'],
    ['net/ipv4/vs/expire_nodest_conn', '0', '1', '1', 'stays'],
    // A director has died during a deletion or a flood.
    ['net/ipv4/vs/expire_nodest_conn', '0', '1', '0', 'is written'],
    ['net/ipv4/vs/drop_entry', '1', '3', '0', 'is written'],
  ] as const;
  for (const [path, needed, now, before, result] of cases) {
    it(`${path}=${now}, at first ${before ?? now}, ${result} if ${needed} is needed`, () => {
      const first = before === undefined ? {} : { [path]: before };
      const profile = withoutAdminRaisedSysctls(new Map([[path, needed]]), new Map([[path, now]]), first);
      assert.equal(profile.has(path) ? 'is written' : 'stays', result);
    });
  }
});
