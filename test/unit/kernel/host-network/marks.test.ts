import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ownClientMark,
  vrrpRelayMarks,
  ringMarks,
  serviceMark,
  serviceMarkCount,
  serviceMarks,
} from '../../../../src/kernel/host-network/marks.ts';

const ofServices = Array.from({ length: serviceMarkCount }, (_, index) => serviceMark(index + 1));
const all = [...ofServices, ...Object.values(vrrpRelayMarks), ...Object.values(ringMarks), ownClientMark];

for (const [program, bits] of Object.entries({
  Cilium: 0x1f00,
  portmap: 0x2000,
  'kube-proxy and flannel': 0xc000,
  Calico: 0x1f0000,
}))
  test(`no mark has a bit of ${program}`, () => {
    assert.equal(
      all.find((mark) => (mark & bits) !== 0),
      undefined,
    );
  });

test('all marks differ, and the mask of services matches theirs alone', () => {
  assert.equal(new Set(all).size, all.length);
  const [value, mask] = serviceMarks.split('/').map(Number);
  assert.deepEqual(
    all.filter((mark) => (mark & mask) === value),
    ofServices,
  );
});
