/** The page in Chromium, on made-up overviews. kernel.test.ts has a real director. */
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import type { Overview } from '#overview';
import { serveSource } from '../unit/admin/ui/made-page.ts';
import { makeOverview, makeProblem, makeService, makeSource } from '../unit/admin/ui/made-source.ts';
import { launchChromium, openPage } from './chromium.ts';

let browser: Browser;
before(async () => void (browser = await launchChromium()));
after(() => browser.close());

/** Every test also fails for an exception, a violation of the policy, or a request to another place. */
async function show(t: TestContext, parts: () => Partial<Overview>, options?: BrowserContextOptions) {
  const server = await serveSource(
    makeSource(() => makeOverview(Date.now(), parts())),
    1000,
  );
  const { page, faults } = await openPage(browser, server.url, options);
  t.after(async () => {
    await page.close();
    await server.close();
    assert.deepEqual(faults, []);
  });
  await page.locator('main > *').first().waitFor();
  return { page, faults };
}

const services = Array.from({ length: 60 }, (_, number) => makeService(number, 3));
const focused = (page: Page) => page.locator(':focus').textContent();
const overflowOf = (page: Page) => page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');

const hostile = `<img src=//example.invalid/x onerror=alert(1)><script>alert(2)</script>"'&amp;#?%=${'w'.repeat(200)}`;

/** Has the text in every field that the page shows. */
function hostileParts(): Partial<Overview> {
  const text = hostile;
  const object = { kind: text, namespace: text, name: text };
  const finding = { state: 'Degraded', reason: text, message: text } as const;
  const at = new Date().toISOString();
  const conditions = [
    { type: text, status: 'True', reason: text, message: text, lastTransitionTime: at } as const,
  ];
  const health = { isUp: false, lastProbe: { at, result: text } };
  return {
    source: { kind: 'Cluster', name: text },
    problems: [
      {
        ...finding,
        severity: 'error',
        object,
        service: object,
        remedy: text,
        location: text,
        directors: [text],
      },
    ],
    gaps: [{ subject: text, reason: 'Forbidden', message: text }],
    directors: [
      {
        ...finding,
        name: text,
        version: text,
        addresses: [text],
        isResponding: true,
        isInMaintenance: false,
        conditions,
      },
    ],
    pools: [{ ...finding, name: text, ranges: [text], isDefault: true }],
    events: [{ ...finding, at, type: 'Warning', object, service: object, director: text }],
    services: [
      {
        ...makeService(0, 1),
        ...finding,
        object,
        conditions,
        location: text,
        scheduler: text,
        addresses: [{ ip: text, pool: text }],
        ports: [text],
        directors: [{ ...finding, name: text, addresses: [text] }],
        realServers: [{ ...finding, state: 'Failing', address: text, podName: text, nodeName: text, health }],
        listeners: [{ ...finding, name: text, port: text, hostname: text }],
        routes: [{ ...finding, object, hostnames: [text], backends: [text] }],
      },
    ],
  };
}

describe('the page', () => {
  it('shows hostile names as text on every screen, and no screen scrolls sideways', async (t) => {
    const { page } = await show(t, hostileParts);
    const check = async (mark: string, least: number): Promise<void> => {
      await page.locator(mark).first().waitFor();
      const count = ((await page.locator('body').textContent()) ?? '').split(hostile).length - 1;
      assert.ok(count >= least, `${mark}: ${count} times`);
      assert.equal(await page.locator('body :is(script, img:not([src="icon.svg"]))').count(), 0);
      for (const width of [360, 900, 1280]) {
        await page.setViewportSize({ width, height: 800 });
        assert.equal(await overflowOf(page), 0, `${mark} at ${width} pixels`);
      }
    };
    await check('.service', 15);
    await page.getByRole('link', { name: 'Show as a table' }).click();
    await check('.compact', 10);
    await page.locator('.services .open').click();
    await page.reload();
    await check('.u-legend', 35);
    await page.getByRole('link', { name: /^Directors/ }).click();
    await check('text=Address pools', 15);
    await page.getByRole('searchbox').fill(hostile);
    await check('text=1 service found', 15);
  });

  it('lists the connections of a client that is searched for, as text, and says if they are partial', async (t) => {
    const connection = {
      director: 'a',
      destination: 'TCP 192.0.2.10:80',
      server: '10.0.0.1:80',
      podName: hostile,
      state: 'STICKY',
      expiresSeconds: 9,
    };
    const server = await serveSource({
      ...makeSource(() => makeOverview(Date.now(), {})),
      findConnections: async ({ client }) => ({
        schemaVersion: 1,
        connections: [{ ...connection, client }],
        matched: 2,
        gaps: [{ subject: 'connections', reason: 'Truncated', message: 'One is left out.' }],
      }),
    });
    const { page, faults } = await openPage(browser, server.url);
    t.after(() => Promise.all([page.close(), server.close()]));
    await page.getByRole('searchbox').fill('2001:DB8::7');
    await page.getByText('Partial: One is left out.').waitFor();
    assert.ok((await page.getByRole('row', { name: '2001:db8::7/128' }).textContent()).includes(hostile));
    assert.deepEqual(faults, []);
  });

  it('is kept by its policy from running inline code and from calling out, and the tests would notice', async (t) => {
    const { page, faults } = await show(t, () => ({}));
    await page.getByText('There are no services yet').waitFor();
    await assert.rejects(page.evaluate('document.body.innerHTML = "<b>x</b>"'), /Trusted/);
    const violated = `new Promise((resolve) => {
      addEventListener('securitypolicyviolation', (e) => e.effectiveDirective === 'connect-src' && resolve(true));
      fetch('http://localhost:' + location.port).catch(() => {});
    })`;
    assert.ok(await page.evaluate(violated));
    await page.close();
    assert.match((faults as string[]).splice(0).join('\n'), /connect-src/);
  });

  it('works with the keyboard alone, and keeps the focus and the link', async (t) => {
    let shown = services;
    const { page } = await show(t, () => ({ services: shown }));
    const { keyboard } = page;
    await keyboard.press('/');
    await keyboard.type('10.0.2');
    await page.getByText('11 services found').waitFor();
    for (const key of ['Enter', 'j', 'j', 'k']) await keyboard.press(key);
    assert.equal(await focused(page), 'default/service-20');

    shown = services.with(25, { ...makeService(25, 3), state: 'NotReady' });
    await page.getByRole('row', { name: /service-25.*Not ready/ }).waitFor();
    assert.equal(await focused(page), 'default/service-20');
    await keyboard.press('Tab');
    await keyboard.press('Enter');
    await page.getByRole('heading', { level: 1, name: 'default/service-21' }).waitFor();
    await page.reload();
    await page.getByRole('heading', { level: 1, name: 'default/service-21' }).waitFor();
    assert.equal(await page.locator('.chart canvas').count(), 4);

    await keyboard.press('Escape');
    await page.getByText('1–50 of 60').waitFor();
    for (let step = 0; step < 52; step++) await keyboard.press('Tab');
    assert.equal(await focused(page), 'Next');
    await keyboard.press('Enter');
    await page.getByText('51–60 of 60').waitFor();
  });

  for (const count of [3, 30])
    it(`moves none of ${count} services when one fails, also on a tablet`, async (t) => {
      const well = services.slice(0, count);
      const message = 'All of its real servers fail their health check. '.repeat(4);
      const realServers = well[1].realServers?.map((one) => ({ ...one, state: 'Failing', message }) as const);
      const counts = { total: 3, serving: 0, failing: 3, draining: 0 };
      const broken = {
        ...well[1],
        state: 'NotReady',
        reason: 'NoneUp',
        message,
        realServers,
        counts,
      } as const;
      let parts: Partial<Overview> = { services: well };
      const { page } = await show(t, () => parts);
      const measure = async () => {
        const places: unknown[] = [];
        for (const width of [820, 1280]) {
          await page.setViewportSize({ width, height: 800 });
          assert.equal(await overflowOf(page), 0);
          places.push(
            await page.evaluate(
              `[...document.querySelectorAll('.open')].map((link) => link.text + link.getBoundingClientRect().top)`,
            ),
          );
        }
        return places;
      };
      const before = await measure();
      parts = { services: well.with(1, broken), problems: [{ ...makeProblem(broken), message }] };
      await page.locator('.problems li').waitFor();
      assert.deepEqual(await measure(), before);
    });

  it('compares a weight with the configured one only if the weights have that scale', async (t) => {
    const withWeights = (number: number, weights: number[]) => {
      const service = makeService(number, 3);
      return {
        ...service,
        realServers: service.realServers.map((row, at) => ({ ...row, weight: weights[at] })),
      };
    };
    const { page } = await show(t, () => ({
      services: [withWeights(0, [17, 2, 0]), withWeights(1, [100, 100, 40])],
    }));
    assert.deepEqual(await page.locator('td.weight').allTextContents(), [
      '17',
      '2',
      '0of 100',
      '100',
      '100',
      '40of 100',
    ]);
  });

  it('spends little room on saying that all is well', async (t) => {
    const { page } = await show(t, () => ({ services: services.slice(0, 3) }));
    await page.getByText('No problems').waitFor();
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 800 });
      const { height } = await page.getByRole('region', { name: 'Problems' }).boundingBox();
      assert.ok(height <= 80, `${height} px at a width of ${width}`);
    }
  });

  it('has problems with remedies on top, and all of them one step away', async (t) => {
    const { page } = await show(t, () => ({ services, problems: services.slice(0, 30).map(makeProblem) }));
    assert.match(
      await page.locator('main > :first-child').innerText(),
      /^Error.*and 29 more.*No real server is ready.*Fix Check/s,
    );
    assert.match(await page.title(), /^1 problem /);
    await page.getByRole('link', { name: 'Show the problem' }).click();
    await page.getByText('1–25 of 30').waitFor();
    assert.equal(await page.getByText('No real server is ready.').count(), 1);
    await page.getByRole('link', { name: 'VirtualService default/service-7' }).click();
    await page.getByRole('heading', { level: 1, name: 'default/service-7' }).waitFor();
  });

  it('lists the BGP sessions, and does not trust those of a director that is silent', async (t) => {
    const [director] = makeOverview(0).directors;
    const session = { address: '192.0.2.254', since: new Date(Date.now() - 5 * 86_400_000).toISOString() };
    const up = { ...session, peer: 'up', state: 'Established', announced: 7, prefixes: ['203.0.113.1/32'] };
    const down = {
      ...session,
      peer: 'down',
      state: 'Connecting',
      error: 'Bad peer AS',
      announced: 0,
      prefixes: [],
    };
    const directors = [
      { ...director, bgpSessions: [up, down] },
      { ...director, name: 'node-b', isResponding: false, bgpSessions: [up] },
    ];
    const { page } = await show(t, () => ({ directors }));
    await page
      .getByRole('link', { name: /^Directors/ })
      .first()
      .click();
    await page.getByText('Bad peer AS').waitFor();
    const rows = await page.getByRole('row').filter({ hasText: session.address }).allInnerTexts();
    assert.deepEqual(
      rows.map((row) => row.replaceAll(/\s+/g, ' ').trim()),
      [
        'up 192.0.2.254 node-a Established 203.0.113.1/32 7 5 days',
        'down 192.0.2.254 node-a Connecting Bad peer AS none 0 5 days',
        'up 192.0.2.254 node-b Unknown 203.0.113.1/32 7 5 days',
      ],
    );
  });

  it('follows the colour scheme of the system until the user chooses one', async (t) => {
    const { page } = await show(t, () => ({}), { colorScheme: 'dark' });
    const background = () => page.evaluate('getComputedStyle(document.body).backgroundColor');
    const dark = await background();
    await page.getByRole('button', { name: 'Theme: auto' }).press('Enter');
    await page.reload();
    await page.getByRole('button', { name: 'Theme: light' }).waitFor();
    assert.notEqual(await background(), dark);
    await page.getByRole('button').press('Space');
    await page.getByRole('button', { name: 'Theme: dark' }).waitFor();
    assert.equal(await background(), dark);
  });

  it('says when the source or its own server is gone, keeps the last state, and recovers', async (t) => {
    let isGone = false;
    const { page } = await show(t, () => {
      if (isGone) throw new Error('The API server cannot be reached.');
      return { services };
    });
    isGone = true;
    await page
      .getByRole('alert')
      .getByText(/The source does not respond. This is the state at/)
      .waitFor();
    await page
      .getByText(/The API server cannot be reached/)
      .first()
      .waitFor();
    assert.equal(await page.locator('main.stale .services tbody tr').count(), 50);
    isGone = false;
    await page.locator('.live').waitFor();
    await page.context().setOffline(true);
    await page
      .getByRole('alert')
      .getByText(/"lvs-operator ui" does not respond/)
      .waitFor();
    await page.context().setOffline(false);
    await page.locator('.live').waitFor();
    assert.equal(await page.locator('.notice').count(), 0);
  });
});
