import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { desire, realServer, virtualService } from '../world.ts';

const to = (port: number, name?: string) => ({ ports: [{ port, name }] });

describe('port 80 keeps a target port without a name', () => {
  for (const [what, ports, spec, servers, expected] of [
    ['behind a new port', [443, 80], {}, [to(8080)], '8080 | 8080'],
    ['beside a new port with its number', [80, 8080], {}, [to(8080)], '8080 | 8080'],
    ['of each RealServer', [80, 443], {}, [to(8080), to(8081)], '8080,8081 | 8080,8081'],
    ['beside a port with its own servers', [443, 80], {}, [to(8080), to(8443, 'p443')], '8443 | 8080'],
    ['with DR', [80, 443], { forwarding: { method: 'DR' } }, [to(80)], '80 | '],
    ['with Together', [80, 443], { portGrouping: 'Together' }, [to(8080)], '8080'],
  ] as const)
    it(what, () => {
      const { services, rejections } = desire({
        virtualServices: [
          virtualService('web', { ports: ports.map((port) => ({ name: `p${port}`, port })), ...spec }),
        ],
        realServers: servers.map((own, index) =>
          realServer(`s${index}`, 'web', [`10.0.1.${index + 1}`], own),
        ),
      });
      const targets = [...services.values()]
        .toSorted((a, b) => ports.indexOf(a.key.port) - ports.indexOf(b.key.port))
        .map(({ realServers }) => [...realServers.values()].map(({ key }) => key.port).join());
      assert.equal(targets.join(' | '), expected);
      assert.deepEqual(
        [...new Set(rejections.map(({ severity, reason }) => `${severity} ${reason}`))],
        ['warning PortNotFound', ...(targets.includes('') ? ['warning PortWithoutServers'] : [])],
      );
    });
});
