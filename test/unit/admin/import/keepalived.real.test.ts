import assert from 'node:assert/strict';
import { it } from 'node:test';
import { onRealServer } from '../../../apiserver/environment.ts';
import { everyKeyword } from './every-keyword.ts';
import { importText } from './import-text.ts';

const everyCheck = `vrrp_instance one { virtual_ipaddress { 192.0.2.100 } }
virtual_server 192.0.2.100 0 {
  protocol TCP
  quorum 3
  hysteresis 1
  sorry_server 10.1.0.99
  real_server 10.1.0.1 80 { HTTP_GET { url { path /up
    virtualhost no
    status_code 200
    regex "1:2\\n" } } }
  real_server 10.1.0.2 443 { SSL_GET { url { path / } } }
  real_server 10.1.0.3 25 { SMTP_CHECK { helo_name on } }
  real_server 10.1.0.4 53 { DNS_CHECK {} }
  real_server 10.1.0.5 53 { UDP_CHECK { payload 1e10
    require_reply 0010 } }
  real_server 10.1.0.6 { PING_CHECK {} }
  real_server 10.1.0.7 {}
}
`;

onRealServer('import keepalived --to cluster', (server) => {
  it('writes objects that kubectl and the API server accept', async () => {
    const flags = ['--config-id', 'first', '--to', 'cluster', '--namespace', server.namespace];
    const { stdout, stderr, documents } = await importText('keepalived', everyKeyword + everyCheck, {
      flags,
    });
    assert.doesNotMatch(stderr, /is left out/);
    const applied = await server.kubectl()(['apply', '--dry-run=server', '-f', '-'], stdout);
    assert.equal(applied.status, 0, applied.stderr);
    assert.ok(documents.length > 20);
    assert.equal(applied.stdout.match(/ created /g)?.length, documents.length);
  });
});
