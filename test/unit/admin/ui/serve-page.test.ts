import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { textResponse } from '#http-server';
import { servePage, type PageServer } from '../../../../src/admin/ui/serve-page.ts';

const options = {
  files: new Map([['', textResponse(200, 'page')]]),
  getView: (query: URLSearchParams) => {
    if (query.has('bug')) throw new Error('a bug');
    return { secret: query.get('search') };
  },
};

describe('the server of the page', () => {
  let server: PageServer;
  let link: URL;
  before(async () => {
    server = await servePage({ ...options, ports: [0] });
    link = new URL(server.url);
  });
  after(() => server.close());

  async function ask(path: string, host = link.host, method = 'GET') {
    const sent = request({
      host: link.hostname,
      port: link.port,
      path,
      method,
      headers: { host },
      agent: false,
    });
    const [response] = (await once(sent.end(), 'response')) as [IncomingMessage];
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  }

  it('listens on loopback, and serves the link under each name and port of loopback', async () => {
    assert.match(server.url, /^http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/$/);
    for (const host of [link.host, 'localhost:8080', 'LOCALHOST', '[::1]:1'])
      assert.equal((await ask(`${link.pathname}view.json?search=a`, host)).body, '{"secret":"a"}', host);
    const { status, headers } = await ask(link.pathname.slice(0, -1));
    assert.deepEqual([status, headers.location], [308, link.pathname]);
  });

  it('serves nothing without the token', async () => {
    const token = link.pathname.slice(1, -1);
    for (const path of [
      '/',
      '/view.json',
      '//',
      `/${'0'.repeat(32)}/view.json`,
      `/${token.slice(1)}/`,
      `/${token}0/`,
      `/?${token}`,
    ]) {
      const { status, body, headers } = await ask(path);
      assert.equal(status, 403, path);
      assert.ok(!JSON.stringify([body, headers]).includes(token));
    }
  });

  it('refuses other host names, even with the token', async () => {
    for (const host of ['example.org', 'localhost.example.org', '127.0.0.1.example.org:80', 'a.localhost'])
      assert.equal((await ask(link.pathname, host)).status, 421, host);
  });

  it('only reads, and only its own files', async () => {
    for (const method of ['POST', 'PUT', 'DELETE', 'OPTIONS'])
      assert.equal((await ask(link.pathname, link.host, method)).status, 405);
    for (const name of ['../package.json', 'constructor', '%'])
      assert.equal((await ask(link.pathname + name)).status, 404);
  });

  it('survives a view that fails', async () => {
    assert.equal((await ask(`${link.pathname}view.json?bug`)).status, 500);
    assert.equal((await ask(link.pathname)).status, 200);
  });

  it('allows no inline code, no frame and no referrer', async () => {
    const { headers } = await ask(link.pathname);
    const policy = String(headers['content-security-policy']);
    assert.match(policy, /^default-src 'none';.*frame-ancestors 'none'/);
    assert.doesNotMatch(policy, /unsafe|\*|:/);
    assert.deepEqual([headers['referrer-policy'], headers['cache-control']], ['no-referrer', 'no-store']);
  });

  it('takes the next port if one is taken, with another token, or says what to do', async () => {
    const second = await servePage({ ...options, ports: [Number(link.port), 0] });
    await second.close();
    assert.notEqual(new URL(second.url).pathname, link.pathname);
    await assert.rejects(servePage({ ...options, ports: [Number(link.port)] }), {
      message: /already in use/,
      hint: /--port/,
    });
  });
});
