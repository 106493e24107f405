import assert from 'node:assert/strict';
import { it } from 'node:test';
import { formatErrorShare } from '#overview';
import { RecentResponses } from '../../../../src/l7/switch/recent-responses.ts';

function counted(good: number, bad: number) {
  const answers = { '1xx': 0, '2xx': good, '3xx': 0, '4xx': 0, '5xx': bad };
  const listener = { name: 'site', binds: [], answers, openConnections: 0, refusedConnections: 0 };
  return { listeners: [listener], backends: [] };
}

it('the recent responses leave out an outage after a minute, and start again with a reload', () => {
  const recent = new RecentResponses();
  recent.reset(0);
  assert.deepEqual(recent.countRecent(counted(1, 9), 5000).get('site'), {
    total: 10,
    serverErrors: 9,
    seconds: 5,
  });
  for (let step = 1; step <= 7; step++) recent.add(counted(step, 9), step * 10_000);
  const later = recent.countRecent(counted(7, 9), 70_000);
  assert.deepEqual(later.get('site'), { total: 6, serverErrors: 0, seconds: 60 });
  recent.reset(71_000);
  const reloaded = recent.countRecent(counted(50, 10), 73_000);
  assert.deepEqual(reloaded.get('site'), { total: 60, serverErrors: 10, seconds: 2 });
});

it('a share of 5xx responses is 0% or 100% only if it is exactly that', () => {
  const shares = [0, 1, 500, 999, 1000].map((serverErrors) =>
    formatErrorShare({ total: 1000, serverErrors }),
  );
  assert.deepEqual(shares, ['0%', '<1%', '50%', '>99%', '100%']);
});
