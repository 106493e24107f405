import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Overview, RealServerOverview, ServiceOverview } from '#overview';
import { LiveOverview, selectView } from '#ui';
import type { PageView } from '../../../../src/admin/ui/view.ts';
import { makeOverview, makeProblem, makeService } from './made-source.ts';

/** Follows the steps without waiting. An error ends a stream. @returns the view after each step */
async function play(
  first: Overview,
  steps: (Overview | Error)[],
  query = '',
  stepMs = 0,
): Promise<PageView[]> {
  const stopped = new AbortController();
  const views: PageView[] = [];
  // Our clock is an hour ahead of that of the source.
  let nowMs = 3_600_000;
  const source = {
    read: () => Promise.resolve(first),
    async *follow() {
      for (;;) {
        views.push(selectView(live.state, new URLSearchParams(query)));
        const step = steps.shift();
        if (step === undefined) return stopped.abort();
        nowMs += stepMs;
        if (step instanceof Error) throw step;
        yield step;
      }
    },
  };
  const live: LiveOverview = await LiveOverview.open({
    source,
    namespace: undefined,
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs },
    timers: { after: (_, callback) => (setImmediate(callback), () => {}) },
  });
  await live.follow(stopped.signal);
  return views;
}

async function look(
  services: readonly ServiceOverview[],
  query: string,
  parts: Partial<Overview> = {},
): Promise<PageView> {
  const [view] = await play(makeOverview(0, { services, ...parts }), [], query);
  assert.ok(view);
  return view;
}

const many = (count: number, servers: number) =>
  Array.from({ length: count }, (_, n) => makeService(n, servers));
const namesOf = (view: PageView) => view.services.items.map(({ object }) => object.name);
const serversOf = (view: PageView | undefined) => view?.services.items[0]?.servers.items ?? [];

function withServer(
  service: ServiceOverview,
  at: number,
  change: Partial<RealServerOverview>,
): ServiceOverview {
  return {
    ...service,
    realServers: service.realServers?.map((row, i) => (i === at ? { ...row, ...change } : row)),
  };
}

describe('the live overview', () => {
  it('keeps the last reading when the source fails, says why, and recovers', async () => {
    const overview = makeOverview(0, { services: many(1, 1) });
    const views = await play(overview, [new Error('The API server is gone.'), overview]);
    assert.deepEqual(
      views.map(({ staleness }) => staleness),
      [undefined, 'The API server is gone.', undefined],
    );
    assert.deepEqual(
      views.map(({ services }) => services.total),
      [1, 1, 1],
    );
  });

  it('is stale while the source repeats an old reading, whatever its clock says', async () => {
    const views = await play(
      makeOverview(0),
      [0, 0, 15_000].map((atMs) => makeOverview(atMs)),
      '',
      5000,
    );
    assert.deepEqual(
      views.map(({ nowMs, staleness }) => [nowMs, staleness]),
      [
        [0, undefined],
        [5000, undefined],
        [10_000, 'The source does not respond.'],
        [15_000, undefined],
      ],
    );
  });

  it('is stale while the watches of a cluster are broken', async () => {
    const gap = {
      subject: 'VirtualServices',
      reason: 'Unreadable',
      message: 'They may be out of date.',
    } as const;
    assert.equal((await look([], '', { gaps: [gap] })).staleness, 'The API server cannot be read.');
    assert.equal((await look([], '', { gaps: [{ ...gap, subject: 'Events' }] })).staleness, undefined);
  });

  it('reads a large table less often', async () => {
    const steps = [101, 501, 1].map((count) => makeOverview(0, { services: many(count, 10) }));
    const views = await play(makeOverview(0), steps);
    assert.deepEqual(
      views.map(({ intervalMs }) => intervalMs),
      [2000, 5000, 10_000, 10_000],
    );
  });

  it('shows a removed server with its history, in the detail only', async () => {
    const run = (query: string) =>
      play(makeOverview(0, { services: many(1, 2) }), [makeOverview(2000, { services: many(1, 1) })], query);
    const gone = serversOf((await run('service=VirtualService/default/service-0')).at(-1))[1];
    assert.deepEqual(
      [gone?.address, gone?.state, gone?.history.weight],
      ['10.0.0.2:8080', 'Gone', [100, null]],
    );
    assert.equal(serversOf((await run('')).at(-1)).length, 1);
  });
});

describe('a view', () => {
  it('has one page of services, in an order that no state changes, and the nearest page for one that does not exist', async () => {
    const services = [...many(44, 1), { ...makeService(99, 1), state: 'NotReady' as const }];
    assert.equal(namesOf(await look(services, '')).at(-1), 'service-99');
    const layoutOf = async (count: number) => (await look(many(count, 1), '')).layout;
    assert.deepEqual([await layoutOf(6), await layoutOf(7)], ['cards', 'table']);
    for (const [page, expected, length] of [
      ['2', 2, 20],
      ['9', 3, 5],
      ['-1', 1, 20],
      ['x', 1, 20],
      ['Infinity', 3, 5],
    ]) {
      const view = await look(services, `layout=cards&page=${page}`);
      assert.deepEqual([view.services.page, view.services.items.length], [expected, length]);
    }
  });

  it("lists another controller's services last, and does not count them as unknown", async () => {
    const view = await look(
      [{ ...makeService(0, 0), state: 'Unknown', reason: 'OtherClass' }, makeService(1, 1)],
      '',
    );
    assert.deepEqual(
      view.services.items.map(({ state }) => state),
      ['Ready', 'Unknown'],
    );
    assert.deepEqual(view.totals.servicesByState, { Ready: 1 });
  });

  it('finds services by every word, and shows the server that matches', async () => {
    const services = [...many(3, 10), withServer(makeService(3, 10), 8, { podName: 'Cart-x' })];
    for (const [search, names] of [
      ['default/service-1', ['service-1']],
      ['192.0.2.12:1000', ['service-2']],
      ['cart 10.0.3.', ['service-3']],
      ['cart 10.0.2.', []],
      ['.* (', []],
    ] as const)
      assert.deepEqual(namesOf(await look(services, `search=${encodeURIComponent(search)}`)), names, search);
    assert.ok(serversOf(await look(services, 'search=cart')).some(({ podName }) => podName === 'Cart-x'));
  });

  it('never hides a failing server behind healthy ones', async () => {
    const view = await look([withServer(makeService(0, 200), 150, { state: 'Failing' })], '');
    assert.deepEqual(
      serversOf(view).map(({ state }) => state),
      ['Serving', 'Serving', 'Serving', 'Serving', 'Failing'],
    );
    assert.equal(view.services.items[0]?.servers.total, 200);
  });

  it('sums a server over the directors, and names those on which it fails', async () => {
    const service = makeService(0, 1);
    const other = withServer(service, 0, {
      director: 'node-b',
      state: 'Failing',
      reason: 'Timeout',
      weight: 0,
    });
    const realServers = [service, other].flatMap((each) => each.realServers ?? []);
    const [server] = serversOf(await look([{ ...service, realServers }], ''));
    assert.deepEqual(
      [server?.state, server?.message, server?.traffic?.connectionsPerSecond],
      ['Failing', 'Timeout (only on node-b)', 40],
    );
  });

  it('counts problems by their cause, and has each cause once on top', async () => {
    const problems = many(9, 1)
      .map(makeProblem)
      .map((one, at) => (at === 8 ? { ...one, reason: 'NoPool' } : one));
    const view = await look([], '', { problems });
    assert.deepEqual(
      view.problems.items.map(({ reason, omittedCount }) => `${reason} +${omittedCount}`),
      ['NoReadyServers +7', 'NoPool +0'],
    );
    assert.deepEqual([view.totals.problems, view.problems.causeCount], [2, 2]);
  });

  it('takes a shortage for a cause of its own if servers are drained, as `status` does', async () => {
    const [drained, failing] = many(2, 2);
    const services = [{ ...drained, counts: { total: 2, serving: 0, failing: 1, draining: 1 } }, failing];
    const check = { severity: 'warning', reason: 'ConnectionRefused', directors: ['node-a'] };
    const problems = services.flatMap((service) => [
      { ...makeProblem(service), reason: service === failing ? 'QuorumLost' : 'NoneUp' },
      { ...makeProblem(service), ...check },
    ]);
    const causesOf = async (query: string) =>
      (await look(services, query, { problems })).problems.items.map(
        ({ cause }) => `${cause.severity} ${cause.reason}`,
      );
    assert.deepEqual(await causesOf(''), ['error NoneUp', 'error ConnectionRefused']);
    assert.deepEqual(await causesOf('service=VirtualService/default/service-0'), [
      'error NoneUp',
      'warning ConnectionRefused',
    ]);
  });

  it('has only the problems of the open service', async () => {
    const services = many(5, 1);
    const parts = { problems: services.map(makeProblem) };
    const id = 'VirtualService/default/service-3';
    const { problems } = await look(services, `service=${id}`, parts);
    assert.deepEqual(
      problems.items.map(({ serviceId }) => serviceId),
      [id],
    );
    assert.equal((await look(services, 'tab=problems', parts)).problems.items.length, 5);
    assert.equal((await look(services, 'service=none', parts)).services.total, 0);
  });
});
