import assert from 'node:assert/strict';
import { it } from 'node:test';
import { findClientPaths, unknownPaths } from '../../../../src/controller/directors/client-paths.ts';
import { combineServiceReports } from '../../../../src/controller/directors/service-reports.ts';

it('a service is held by a master only if each of its VIPs is', () => {
  const director = { name: 'a', roles: new Map([['192.0.2.1', 'Master']]) };
  const [shared, routed] = [{ ip: '192.0.2.1' }, { ip: '203.0.113.1', pool: 'far' }];
  const isHeld = (...addresses) => findClientPaths([director], addresses, new Set(['far'])).isHeldByMaster;
  assert.deepEqual([isHeld(shared), isHeld(shared, routed)], [true, false]);
});

it("one director's working port does not hide another's outage", () => {
  const director = (name: string, ...reasons: string[]) => ({
    name,
    degradedServices: new Map([['shop/web', { reason: 'NoneUp', up: 0, total: 2 }]]),
    problems: new Map([
      ['VirtualService shop/web', reasons.map((reason) => ({ reason, message: 'Port 443.' }))],
    ]),
  });
  const isPartial = (...directors) =>
    combineServiceReports(directors, 'shop/web', unknownPaths).reported.some(
      ({ reason }) => reason === 'PortDown',
    );
  assert.equal(isPartial(director('a', 'PortDown'), director('b', 'PortDown')), true);
  assert.equal(isPartial(director('a', 'PortDown'), director('b')), false);
});
