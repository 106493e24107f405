/** The parts of the default ramp. `test/unit/director/loop/ramps.test.ts` plays the whole with traffic. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Ramp } from '#health/pure';
import { RampServer } from '../../../../../src/balancing/health/policy/ramp-server.ts';
import { RampTraffic } from '../../../../../src/balancing/health/policy/ramp-traffic.ts';

describe('the traffic of a service', () => {
  it('is idle after five seconds without a new connection', () => {
    const traffic = new RampTraffic(0, 0);
    assert.deepEqual([traffic.isIdle(0), new RampTraffic(1, 0).isIdle(0)], [true, false]);
    traffic.noteConnection(1000);
    assert.deepEqual([traffic.isIdle(6000), traffic.isIdle(6001)], [false, true]);
  });

  it('has the rate of the last update of the kernel, and a mean that follows by a fifth', () => {
    const traffic = new RampTraffic(10, 1000);
    assert.deepEqual([traffic.countArrivals(40, 2499), traffic.countArrivals(0, 3000)], [false, false]);
    assert.deepEqual([traffic.countArrivals(40, 3000), traffic.rate, traffic.meanRate], [true, 20, 12]);
    assert.deepEqual(
      [traffic.countArrivals(40, 60_000), traffic.rate],
      [true, 8],
      'a pause counts for five seconds',
    );
  });

  for (const [what, open, closedPerSecond, expected] of [
    ['is long-lived if connections last over two minutes', 1201, 10, true],
    ['is not if they last less', 1200, 10, false],
    ['is if a pool opens connections, and few close', 481, 1, true],
    ['is not if a quarter of them close', 480, 1, false],
  ])
    it(what, () => assert.equal(new RampTraffic(10, 0).isLongLived(open, closedPerSecond), expected));
});

describe('a server in a ramp', () => {
  /** It has half of the weights. Each period has its open connections, and its part of 100 arrivals. */
  function play(open: number, ...periods): RampServer {
    const server = new RampServer({ weight: 1, open, closed: 0, total: 0 }, 0);
    server.share = 0.5;
    server.recordReading(server.reading);
    for (const [now, got] of periods) {
      server.recordReading({ ...server.reading, open: now, total: server.reading.total + got });
      server.adjustEstimate(100, 1000);
    }
    return server;
  }
  const repeat = (count: number, period) => Array.from({ length: count }, () => period);

  it('is owed what it has got too little, but for one period at most', () =>
    assert.deepEqual(
      [play(0, [0, 40], [0, 45]), play(0, ...repeat(3, [0, 0])), play(0, ...repeat(3, [0, 100]))].map(
        ({ deficit }) => deficit,
      ),
      [15, 54, -54],
    ));

  it('is starved if it gets almost nothing, and not if it is merely slow', () =>
    assert.deepEqual(
      [5, 10].map((got) => play(0, [0, got]).isStarved),
      [true, false],
    ));

  it('is ahead if it gets clearly more than a typical one', () =>
    assert.deepEqual(
      [
        [70, 50],
        [70, 60],
        [60, 20],
      ].map(([own, typical]) => play(0, [0, own]).isAheadOf(play(0, [0, typical]))),
      [true, false, false],
    ));

  it('remembers its open connections of ten readings, and rests at those of three', () => {
    const { minOpen, recentMinOpen, maxOpen } = play(
      1,
      ...[2, 20, 3, 4, 5, 6, 7, 8, 9, 10].map((open) => [open, 50]),
    );
    assert.deepEqual([minOpen, recentMinOpen, maxOpen], [2, 8, 20]);
  });

  it('survives a reset of the counters', () => {
    const server = play(0, [0, 50]);
    server.recordReading({ ...server.reading, total: 0 });
    assert.equal(server.arrivals, 0);
  });

  for (const [what, periods, expected] of [
    [
      'stay while it gets its share',
      [
        [11, 50],
        [11, 50],
      ],
      10,
    ],
    [
      'stay while it is never seen busy',
      [
        [10, 20],
        [10, 20],
      ],
      10,
    ],
    ['rise if it gets too few', [[11, 20]], 11],
    [
      'rise faster while it completes more for that',
      [
        [11, 15],
        [11, 22],
        [11, 30],
      ],
      17,
    ],
    [
      'fall back if it completes no more, as with a backlog',
      [
        [11, 20],
        [11, 20],
      ],
      8,
    ],
    ['fall faster and faster while it gets too many', repeat(3, [11, 80]), 3],
  ] as const)
    it(`has overlooked connections that ${what}`, () =>
      assert.equal(play(10, ...periods).idleEstimate, expected));

  it('has at most three open connections that count, and no more overlooked than open', () => {
    const follow = (open: number) => {
      const server = play(10, [open, 50]);
      server.followOpenCount();
      return server.idleEstimate;
    };
    assert.deepEqual([4, 12, 20].map(follow), [4, 10, 17]);
  });

  it('may keep a surplus of idle connections, but not build it up again', () => {
    const server = play(30);
    const limitAt = (allOpen: number) => (
      (server.idleEstimate = 99),
      server.limitSurplus(allOpen),
      server.idleEstimate
    );
    assert.deepEqual([40, 56, 40].map(limitAt), [33, 33, 25]);
    server.forgetSurplus();
    assert.equal(limitAt(40), 33);
  });
});

describe('a new server beside one with long-lived connections', () => {
  const settings = { closedCountedForMs: 120_000, isPersistent: true, minFactor: 0 };

  /** @returns the weights of each second. The new server gets no connections, so only time raises its weight. */
  function play(seconds: number, { weight = 100, ...more } = {}) {
    const ramp = new Ramp(new Map([['old', weight]]), 1, 0);
    return Array.from({ length: seconds + 1 }, (_, second) => {
      const old = { weight, open: 1000, closed: second % 2, total: second };
      const readings = new Map(Object.entries({ old, young: { weight, open: 0, closed: 0, total: 0 } }));
      return ramp.step(readings, { ...settings, ...more }, 1000 * second)?.weights;
    });
  }
  const percentOf = (weights) =>
    weights ? Math.round((100 * weights.get('young')) / weights.get('old')) : 100;

  it('starts at 40 %, and has all after a minute', () => {
    const percents = play(60).map(percentOf);
    assert.deepEqual(
      [0, 24, 30, 45, 60].map((second) => percents[second]),
      [40, 40, 50, 75, 100],
    );
  });

  it('starts at half under twos', () => assert.equal(percentOf(play(0, { minFactor: 0.5 })[0]), 50));

  it('gets finer weights only as far as the kernel allows', () =>
    assert.deepEqual(
      [1, 100, 40_000].map((weight) => play(0, { weight })[0].get('old')),
      [10_000, 10_000, 40_000],
    ));

  it('has its written weight when the ramp has ended', () => assert.equal(play(150).at(-1), undefined));
});
