import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { importText } from './import-text.ts';

const web =
  '-A -t 192.0.2.10:80 -s wrr -p 600 -M 255.255.255.0\n-a -t 192.0.2.10:80 -r 10.0.0.5:8080 -m -w 3\n';
const marked = '-A -f 7 -s rr -p 300\n-a -f 7 -r 10.0.0.5:0 -g -w 1\n';

function importMarks(...rules: readonly string[]): ReturnType<typeof importText> {
  const text = `# Generated\n*mangle\n:PREROUTING ACCEPT [0:0]\n${rules.join('\n')}\nCOMMIT\n`;
  return importText('ipvsadm', marked, { flags: ['--iptables', 'rules'], files: { rules: text } });
}

describe('import ipvsadm', () => {
  it('converts a saved table, and leaves the VIP to the host', async () => {
    const imported = await importText('ipvsadm', web, { flags: ['--strict'] });
    assert.deepEqual(imported.specs('VirtualService'), [
      {
        addresses: [{ ip: '192.0.2.10' }],
        ports: [{ port: 80 }],
        scheduler: 'wrr',
        slowStart: { durationSeconds: 0 },
        forwarding: { method: 'NAT' },
        persistence: { timeoutSeconds: 600, ipv4PrefixLength: 24 },
      },
    ]);
    assert.partialDeepStrictEqual(imported.specs('RealServer'), [
      { addresses: ['10.0.0.5'], ports: [{ port: 8080 }], weight: 3 },
    ]);
    assert.partialDeepStrictEqual(imported.specs('AddressPool'), [{ announce: { none: {} } }]);
  });

  const spellings = {
    'long options':
      'ipvsadm --add-service --tcp-service 192.0.2.10:80 --scheduler=wrr --persistent 600 --netmask 255.255.255.0\n' +
      '/sbin/ipvsadm --add-server --tcp-service=192.0.2.10:80 --real-server 10.0.0.5:8080 --masquerading --weight 3',
    'joined options, port names, quotes and comments':
      '#!/bin/sh\n\nsudo ipvsadm -At "192.0.2.10":http -swrr -p600 -M255.255.255.0 # don\'t\n-at 192.0.2.10:http -r 10.0.0.5:8080 -mw3',
    'continued lines': web.replaceAll(' -s ', ' \\\n  -s '),
    'edits and deletions': [
      '-A -u 192.0.2.99:53',
      '-C',
      '-A -t 192.0.2.10:80',
      '-A -t 192.0.2.10:81',
      '-a -t 192.0.2.10:80 -r 10.0.0.6',
      '-a -t 192.0.2.10:80 -r 10.0.0.5:8080 -m',
      '-E -t 192.0.2.10:80 -s wrr -p 600 -M 255.255.255.0',
      '-D -t 192.0.2.10:81',
      '-e -t 192.0.2.10:80 -r 10.0.0.5:8080 -m -w 3',
      '-d -t 192.0.2.10:80 -r 10.0.0.6:80',
    ].join('\r\n'),
  };
  for (const [name, text] of Object.entries(spellings)) {
    it(`reads ${name}`, async () => {
      assert.deepEqual(
        (await importText('ipvsadm', text)).documents,
        (await importText('ipvsadm', web)).documents,
      );
    });
  }

  it('rejects an endless line', async () => {
    const { stderr } = await importText('ipvsadm', `-A -t "${'a'.repeat(70_000)}"`);
    assert.match(stderr, /^input:1: the line is longer than/);
  });

  it('applies the defaults of ipvsadm, and reads thresholds and timeouts', async () => {
    const imported = await importText(
      'ipvsadm',
      '-A -t 192.0.2.10:80 -p\n-a -t 192.0.2.10:80 -r 10.0.0.5:81 -x 90 -y 9\n--set 60 0 30',
    );
    assert.partialDeepStrictEqual(imported.documents, [
      { timeouts: { tcpSeconds: 60, udpSeconds: 30 } },
      { spec: { scheduler: 'wlc', forwarding: { method: 'DR' }, persistence: { timeoutSeconds: 360 } } },
      { spec: { weight: 1, upperThreshold: 90, lowerThreshold: 9 } },
    ]);
    assert.equal(imported.specs('RealServer')[0]?.['ports'], undefined);
  });

  for (const [line, said] of [
    ['-A -u 192.0.2.11:5060 -p 60 --pe sip', /input:3: .*persistence engine "sip"/],
    ['-A -t 192.0.2.11:80 -s conhash', /input:3: .*"conhash" is unknown/],
    ['-A -t 192.0.2.11:80 -s rr -b flag-1', /input:3: .*flag-1/],
    ['-A -t 192.0.2.11:0 -p 60', /input:3: .*Port 0/],
    ['-a -t 192.0.2.10:80 -r web.invalid:80 -m', /input:3: .*"web.invalid"/],
    ['--start-daemon master --syncid 3', /input:3: .*sync daemon/],
    ['-A -f 7', /input:3: .*mark 7.*--iptables/],
  ] as const) {
    it(`announces what it loses of ${line}`, async () => {
      const { code, stdout, stderr } = await importText('ipvsadm', web + line);
      assert.equal(code, 0);
      assert.match(stderr, said);
      assert.match(stdout, /# .*input:3/);
      assert.equal((await importText('ipvsadm', web + line, { flags: ['--strict'] })).code, 1);
    });
  }

  for (const [line, said] of [
    ['IP Virtual Server version 1.2.1 (size=4096)', 'this is a listing'],
    ['PASSWORD=secret', 'this is not a rule of ipvsadm'],
    ['-A -t $VIP:80', '"$VIP" is neither'],
    ['-A -t 192.0.2.300:80', '"192.0.2.300" is neither'],
    ['-A -t 192.0.2.11:70000', 'a port must be'],
    ['-A -t 192.0.2.11:nothing', 'the port "nothing"'],
    ['-A -t 192.0.2.10:80', 'line 1 has added'],
    ['-A -t 192.0.2.11:80 -p 1 -M 255.0.255.0', '"255.0.255.0" is not a netmask'],
    ['-A -t 192.0.2.11:80 -s', '--scheduler lacks'],
    ['-A -t 192.0.2.11:80 -z', '"-z" is not an option'],
    ['-A -t "192.0.2.11:80', 'a quote is not closed'],
    ['-a -t 192.0.2.11:80 -r 10.0.0.5', 'no earlier line'],
    ['-a -t 192.0.2.10:80 -r 10.0.0.5:8080 -m', 'the service already has'],
    ['-a -t 192.0.2.10:80 -r 10.0.0.6 -m -g', '--gatewaying and --masquerading'],
    ['-a -t 192.0.2.10:80 -r 10.0.0.6 -w -1', '--weight must be'],
  ]) {
    it(`rejects ${line}`, async () => {
      const { code, stderr } = await importText('ipvsadm', web + line);
      assert.equal(code, 1);
      assert.ok(stderr.startsWith(`input:3: ${said}`) && !stderr.includes('secret'), stderr);
    });
  }
});

describe('a firewall mark', () => {
  const mark = '-j MARK --set-xmark 0x7/0xffffffff';

  it('gets its addresses and ports from iptables-save', async () => {
    const imported = await importMarks(
      `[3:180] -A PREROUTING -d 192.0.2.10/31 -p tcp -m multiport --dports 21,10000:15000 -m comment --comment "-s a" ${mark}`,
      `-A PREROUTING -d 192.0.2.10/31 -p tcp -m tcp --dport 14000:20000 ${mark}`,
      `-A PREROUTING -d 2001:db8::10/128 -p tcp -m tcp --dport 22 ${mark}`,
      `-A OUTPUT -d 192.0.2.50/32 ${mark}`,
      '-A PREROUTING -d 192.0.2.51/32 -j MARK --set-xmark 0x8/0xffffffff',
    );
    assert.partialDeepStrictEqual(imported.specs('VirtualService'), [{ portGrouping: 'Together' }]);
    const { addresses, ports } = imported.specs('VirtualService')[0] ?? {};
    assert.deepEqual(addresses, [{ ip: '192.0.2.10' }, { ip: '192.0.2.11' }]);
    assert.deepEqual(ports, [
      { name: 'ftp', port: 21 },
      { name: 'tcp-10000-20000', port: 10000, endPort: 20000 },
    ]);
    assert.doesNotMatch(imported.stderr, /rules:/);
  });

  it('covers all ports if the rule names none', async () => {
    const imported = await importMarks(`-A PREROUTING -d 192.0.2.10/32 ${mark}`);
    assert.partialDeepStrictEqual(imported.specs('VirtualService'), [
      { ports: [{ protocol: 'UDP', port: 1, endPort: 65535 }] },
    ]);
  });

  for (const [rule, said] of [
    [
      `-A PREROUTING -s 10.1.0.0/16 -d 192.0.2.10/32 -p tcp --dport 80 ${mark}`,
      /rules:5: .*no longer depends on "-s"/,
    ],
    [`-A WEB -d 192.0.2.10/32 -p tcp --dport 80 ${mark}`, /rules:5: .*its chain/],
    [`-A PREROUTING -d 192.0.2.10/32 -p tcp -m tcp ! --dport 22 ${mark}`, /rules:5: .*no exceptions/],
    [`-A PREROUTING -d 192.0.2.0/24 ${mark}`, /rules:5: .*addresses\[\]\.network \(192\.0\.2\.0\/24\)/],
    [
      `-A PREROUTING -s 10.1.0.0/16 -p tcp --dport 80 ${mark}`,
      /network \(0\.0\.0\.0\/0 .*sourceRanges \(10\.1\.0\.0\/16\), ports \(80\).*intercept/,
    ],
    [`-A PREROUTING -d 192.0.2.10/32 -p icmp ${mark}`, /rules:5: .*only TCP/],
    [
      `-A PREROUTING -d 192.0.2.11/32 -p tcp --dport 443 ${mark}`,
      /input:1: .*all its ports on all its addresses/,
    ],
    ['-A POSTROUTING -m ipvs --vaddr 192.0.2.10 -j MASQUERADE', /rules:5: .*sourceNAT/],
    ['table ip mangle {', /^rules:5: this is not a line that iptables-save prints/],
  ] as const) {
    it(`announces ${rule}`, async () => {
      assert.match(
        (await importMarks(`-A PREROUTING -d 192.0.2.10/32 -p tcp --dport 80 ${mark}`, rule)).stderr,
        said,
      );
    });
  }
});
