/** A whole L7 switch in this process, from a folder of manifests, with HAProxy on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLogger } from '../../src/cli/process/logger.ts';
import { systemClock } from '../../src/cli/system-clock.ts';
import { systemTimers } from '#kube';
import { runSwitch, type RunningSwitch } from '#switch';
import { file, objectText } from './director-objects.ts';
import { httpRoute, switchedService } from './switch-objects.ts';

export class LoopbackSwitch {
  readonly manifestFolder = mkdtempSync(join(tmpdir(), 'manifests-'));
  readonly stateDirectory = mkdtempSync(join(tmpdir(), 'switch-'));
  readonly lines: Record<string, unknown>[] = [];
  readonly logger = createLogger({ level: 'info' }, 'json', (line) => this.lines.push(JSON.parse(line)));
  port: number;
  running: RunningSwitch;

  static async create(): Promise<LoopbackSwitch> {
    const made = new LoopbackSwitch();
    const server = net.createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    made.port = server.address().port;
    await once(server.close(), 'close');
    made.write(
      'pool.yaml',
      objectText('AddressPool', 'all', { addresses: ['192.0.2.0/24'], namespaces: ['*'] }),
    );
    made.write('service.yaml', switchedService('web', ['192.0.2.10'], ['127.0.0.1'], made.port));
    return made;
  }

  async start(options = {}): Promise<void> {
    this.running = await runSwitch({
      from: { manifestFolder: this.manifestFolder },
      stateDirectory: this.stateDirectory,
      settings: { uid: undefined, maxConnections: 100, maxConnectionsOfClient: 100 },
      reloadPauseMs: 0,
      resyncMs: 5000,
      clock: systemClock,
      timers: systemTimers,
      logger: this.logger,
      listAddresses: () => ['127.0.0.1'],
      ...options,
    });
  }

  write(name: string, ...objects: readonly string[]): void {
    writeFileSync(join(this.stateDirectory, name), file(...objects));
    renameSync(join(this.stateDirectory, name), join(this.manifestFolder, name));
  }

  /** A redirect needs no real server. */
  redirectTo(hostname: string): void {
    const filters = [{ type: 'RequestRedirect', requestRedirect: { hostname } }];
    this.write('route.yaml', httpRoute('site', 'web', [{ filters }]));
  }

  leadsTo(hostname: string): Promise<boolean> {
    return new Promise((resolve) => {
      http
        .get({ host: '127.0.0.1', port: this.port, agent: false }, (response) =>
          resolve(response.resume().headers.location === `http://${hostname}/`),
        )
        .on('error', () => resolve(false));
    });
  }

  async remove(): Promise<void> {
    await this.running.stop(true);
    for (const folder of [this.manifestFolder, this.stateDirectory]) rmSync(folder, { recursive: true });
    assert.equal(
      this.running.resyncRepairs,
      0,
      'the L7 switch missed a change, and only a resync repaired it',
    );
  }
}
