import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { HealthWorld, service } from './health-world.ts';
import { ModelDirector, errorsOf, desire, realServer, virtualService } from '../world.ts';

const rips = (count: number) => Array.from({ length: count }, (_, index) => `10.1.0.${index + 1}`);
const tcp = { healthCheck: { tcp: {} } };

function objects(spec: Readonly<Record<string, unknown>> = tcp, count = 3, server = {}) {
  return {
    virtualServices: [virtualService('web', spec)],
    realServers: [realServer('web', 'web', rips(count), server)],
  };
}

/** As a director does it: judged, then played on a host. */
function pass(world: HealthWorld, director: ModelDirector): Record<string, number> {
  director.evaluate = () => world.want(director.input, director.host.table).effective;
  director.pass();
  return director.host.weights(service);
}

describe('a real server with a check', () => {
  it('keeps its clients over a restart of the director while a user drains it', () => {
    const persistent = { ...tcp, persistence: {} };
    const director = new ModelDirector().read(objects(persistent, 1));
    director.pass();
    director.host.connect(service, '10.1.0.1:80', { active: 1, persistent: 1 });
    const drained = objects(persistent, 1, { state: 'Drained' });
    director.read(drained).pass();
    assert.deepEqual(director.host.weights(service), { '10.1.0.1:80': 0 });
    const { effective } = new HealthWorld(drained, director.host.table);
    assert.equal(effective.services.get(service)?.realServers.get('10.1.0.1:80')?.intent, 'Drained');
  });

  it('is let in when it has passed', () => {
    const world = new HealthWorld(objects());
    assert.equal(world.weights(), '1: out, 2: out, 3: out');
    assert.equal(world.up(1).weights(), '1: 100, 2: out, 3: out');
  });

  it('is in from the start where its check says so', () => {
    const world = new HealthWorld(objects({ healthCheck: { tcp: {}, initialState: 'Up' } }));
    assert.equal(world.weights(), '1: 100, 2: 100, 3: 100');
    assert.equal(world.down(2).weights(), '1: 100, 2: out, 3: 100');
  });

  it('leaves when it fails, and comes back', () => {
    const world = new HealthWorld(objects()).up();
    assert.equal(world.down(2).weights(), '1: 100, 2: out, 3: 100');
    assert.equal(world.after(10_000).up(2).weights(), '1: 100, 2: 100, 3: 100');
  });

  it('that is checked no more is in', () => {
    const world = new HealthWorld(objects()).up().down(1);
    assert.equal(world.want(objects({})).weights(), '1: 100, 2: 100, 3: 100');
    assert.equal(world.effective, world.desired, 'nothing is judged');
  });

  it('goes by the check of its RealServer, if that has one', () => {
    const world = new HealthWorld(objects(tcp, 2, { healthCheck: { none: {} } }));
    assert.equal(world.weights(), '1: 100, 2: 100');
  });

  it('of weight 0 stays as it was wanted', () => {
    const world = new HealthWorld(objects(tcp, 2, { weight: 0 })).up(1);
    assert.equal(world.weights(), '1: 0, 2: 0');
  });

  it('that a person drains leaves, healthy or not', () => {
    const world = new HealthWorld(objects(tcp, 2, { state: 'Drained' })).up(1);
    assert.equal(world.weights(), '1: out, 2: out');
  });
});

describe('what stays the same object', () => {
  it('is everything, when nothing happened', () => {
    const world = new HealthWorld(objects()).up().down(2);
    const { effective, memory } = world;
    world.after(5000);
    assert.equal(world.effective, effective);
    assert.equal(world.memory, memory);
  });

  it('is the server that nothing happened to', () => {
    const world = new HealthWorld(objects()).up();
    const before = world.effective.services.get(service)?.realServers;
    const after = world.down(2).effective.services.get(service)?.realServers;
    assert.equal(after?.get('10.1.0.1:80'), before?.get('10.1.0.1:80'));
    assert.notEqual(after?.get('10.1.0.2:80'), before?.get('10.1.0.2:80'));
  });

  it('is the goal of the objects, while all servers are up', () => {
    const world = new HealthWorld(objects()).up();
    assert.deepEqual(world.effective, world.desired);
  });
});

describe('the kernel after a start of the director', () => {
  const director = () => {
    const model = new ModelDirector().read(objects());
    const world = new HealthWorld(objects()).up().down(2);
    assert.deepEqual(pass(world, model), { '10.1.0.1:80': 100, '10.1.0.3:80': 100 });
    return model;
  };

  it('keeps who serves in, and who was out out, until probes say otherwise', () => {
    const model = director();
    const next = new HealthWorld(objects(), model.host.table);
    assert.equal(next.weights(), '1: 100, 2: out, 3: 100');
    assert.equal(next.down(1).up(2).weights(), '1: out, 2: 100, 3: 100');
  });

  it('keeps who was out out, even where newcomers are up', () => {
    const spec = { healthCheck: { tcp: {}, initialState: 'Up' } };
    const next = new HealthWorld(objects(spec), director().host.table);
    assert.equal(next.weights(), '1: 100, 2: out, 3: 100');
    assert.equal(next.want(objects(spec, 4), new Map()).weights(), '1: 100, 2: out, 3: 100, 4: 100');
  });

  it('keeps everybody in when checks are switched on', () => {
    const model = new ModelDirector().read(objects({}));
    model.pass();
    const world = new HealthWorld(objects({}), model.host.table);
    assert.equal(world.want(objects(), model.host.table).weights(), '1: 100, 2: 100, 3: 100');
  });
});

describe('a server that fails', () => {
  it('keeps its connections for the time of the drain', () => {
    const model = new ModelDirector().read(objects());
    const world = new HealthWorld(objects()).up();
    pass(world, model);
    model.host.connect(service, '10.1.0.1:80', { active: 3 });
    world.down(1);
    assert.deepEqual(pass(world, model), { '10.1.0.1:80': 0, '10.1.0.2:80': 100, '10.1.0.3:80': 100 });
    world.up(1);
    assert.equal(pass(world, model)['10.1.0.1:80'], 100, 'and has them still when it is back');
    world.down(1);
    pass(world, model);
    model.nowMs += 300_000;
    assert.deepEqual(pass(world, model), { '10.1.0.2:80': 100, '10.1.0.3:80': 100 });
  });

  it('goes at once where that is wanted', () => {
    const input = objects({ ...tcp, onFailure: 'Remove' });
    const model = new ModelDirector().read(input);
    const world = new HealthWorld(input).up();
    pass(world, model);
    model.host.connect(service, '10.1.0.1:80', { active: 3 });
    world.down(1);
    assert.deepEqual(pass(world, model), { '10.1.0.2:80': 100, '10.1.0.3:80': 100 });
  });

  for (const scheduler of ['mh', 'sh'])
    it(`refuses nobody under ${scheduler}, which falls back meanwhile`, () => {
      const input = objects({ ...tcp, scheduler });
      const model = new ModelDirector().read(input);
      const world = new HealthWorld(input).up();
      pass(world, model);
      model.host.connect(service, '10.1.0.1:80', { active: 1 });
      world.down(1);
      assert.equal(pass(world, model)['10.1.0.1:80'], 0);
      assert.equal((model.host.table.get(service)?.config.flags ?? 0) & 8, 8);
    });

  it('leaves dh at once, which refuses clients at weight 0', () => {
    const input = objects({ ...tcp, scheduler: 'dh' });
    const model = new ModelDirector().read(input);
    const world = new HealthWorld(input).up();
    pass(world, model);
    model.host.connect(service, '10.1.0.1:80', { active: 1 });
    world.down(1);
    assert.deepEqual(Object.keys(pass(world, model)), ['10.1.0.2:80', '10.1.0.3:80']);
  });

  it('sets every weight to 0 when all servers fail', () => {
    const input = objects(tcp, 40);
    const model = new ModelDirector().read(input);
    const world = new HealthWorld(input).up();
    pass(world, model);
    world.down();
    assert.deepEqual(new Set(Object.values(pass(world, model))), new Set([0]));
    assert.deepEqual(pass(world, model), {});
  });
});

describe('a check that cannot be asked', () => {
  const broken = { http: { body: { matches: '(?=x)' } } };

  it('is refused with the field, and what served before stays', () => {
    const spec = { healthCheck: broken };
    assert.deepEqual(errorsOf(desire(objects(spec))), [
      'HealthCheckInvalid web spec.healthCheck.http.body.matches',
      'VirtualServiceNotAccepted web spec.virtualServiceRef.name',
    ]);
    const before = desire(objects());
    const after = desire({ ...objects(spec), lastAccepted: before.accepted });
    assert.deepEqual([...after.services.keys()], [service]);
  });

  it('takes only its RealServer out', () => {
    const state = desire(objects(tcp, 1, { healthCheck: broken }));
    assert.deepEqual(errorsOf(state), ['HealthCheckInvalid web spec.healthCheck.http.body.matches']);
    assert.deepEqual([...state.services.keys()], [service]);
  });

  it('is one that asks a control port of this director, and no other port', () => {
    const [server, director] = ['10.1.0.1', '10.0.0.1'];
    const asks = (port: number, rip: string, where: 'service' | 'server' = 'service') => {
      const check = { healthCheck: { tcp: {}, port } };
      return errorsOf(
        desire({
          virtualServices: [virtualService('web', where === 'service' ? check : {})],
          realServers: [realServer('web', 'web', [rip], where === 'server' ? check : {})],
        }),
      );
    };
    assert.deepEqual(asks(9200, server), []);
    assert.deepEqual(asks(22, server), []);
    assert.deepEqual(asks(9200, director), []);
    assert.deepEqual(asks(22, director), ['ControlPort web spec']);
    assert.deepEqual(asks(22, director, 'server'), ['ControlPort web spec.healthCheck.port']);
  });
});

describe('what is asked', () => {
  const targets = (spec: object, server: object = {}) =>
    [
      ...(desire({
        virtualServices: [virtualService('web', spec as never)],
        realServers: [realServer('web', 'web', ['10.1.0.1'], server as never)],
      }).services.values() ?? []),
    ].flatMap(({ realServers }) => [...realServers.values()].map(({ check }) => check?.probe.target));

  it('is the port that serves', () => {
    const ports = [
      { name: 'a', port: 80 },
      { name: 'b', port: 81, protocol: 'UDP' },
    ];
    const map = {
      ports: [
        { name: 'a', port: 8080 },
        { name: 'b', port: 8081 },
      ],
    };
    const at = (port: number) => ({ ip: '10.1.0.1', port });
    assert.deepEqual(targets({ ...tcp, ports }, map), [at(8080), at(8081)]);
    assert.deepEqual(targets({ healthCheck: { tcp: {}, port: 8080 }, ports }, map), [at(8080), at(8080)]);
    assert.deepEqual(targets({ ...tcp, ports, portGrouping: 'Together' }), [at(80)]);
    assert.deepEqual(targets({ healthCheck: { icmp: {} }, ports }), [at(0), at(0)]);
  });
});
