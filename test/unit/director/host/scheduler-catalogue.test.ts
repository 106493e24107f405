import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SchedulerCatalogue } from '../../../../src/director/host/scheduler-catalogue.ts';

/** The kernel of Talos. */
function open() {
  const missing = new Set(['wlc', 'sed', 'nq', 'twos']);
  const probed: string[] = [];
  const catalogue = new SchedulerCatalogue({
    isSchedulerAvailable: (name) => {
      probed.push(name);
      return !missing.has(name);
    },
  });
  return { catalogue, missing, probed };
}

describe('the catalogue of schedulers', () => {
  it('loads no other module while the schedulers in use exist', () => {
    const { catalogue, probed } = open();
    assert.deepEqual(catalogue.listUnavailable(['wrr', 'wrr']), []);
    assert.deepEqual(probed, ['wrr']);
  });

  it('lists all missing ones once one is in use, and probes only those in use again', () => {
    const { catalogue, missing, probed } = open();
    assert.deepEqual(catalogue.listUnavailable(['wlc']), [...missing]);
    probed.length = 0;
    catalogue.forgetUnavailable();
    catalogue.listUnavailable(['wlc']);
    assert.deepEqual(probed, ['wlc']);
    missing.delete('sed');
    assert.deepEqual(catalogue.listUnavailable(['sed']), []);
  });
});
