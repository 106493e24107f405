import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { formatErrorForUser, isEqualJson, LvsError } from '#base';
import { validateManifests } from '#director';
import { groupResources, readManifestPaths } from '#manifests';
import { requireString, type Command, type CommandInput, type CommandIo } from '../command.ts';
import {
  initialServiceFlags,
  readInitialService,
  type InitialService,
  type OwnAddress,
} from '../flags/first-service-flags.ts';
import { packagedConfigFolder } from '../flags/packaged-paths.ts';
import { readConfiguration } from '../flags/read-configuration.ts';
import { wrapText } from '../fold-text.ts';
import {
  describeNetworkRequirements,
  emptyConfiguration,
  formatFailover,
  formatManifests,
} from '../format/format-first-service.ts';
import { listOwnSubnets } from '../process/host-addresses.ts';
import { checkFirstService } from './try-result.ts';

export const initCommand: Command = {
  name: 'init',
  usage: 'init VIP:PORT SERVER[:PORT]… [FLAGS]',
  description: `
Writes commented manifests that balance one port of a VIP across real servers, with a health check. The VIP is an
unused address, which the director adds to this host. The command then says what the servers need, and how to start.
It probes the VIP and the servers once, and warns of whatever would keep this host from serving.

It overwrites nothing. With --peer, it appends the failover settings to director.yaml. Run it again with another --name
to add a service, also on another port of the same VIP.`,
  examples: [
    'init 192.0.2.10:80 198.51.100.11 198.51.100.12',
    'init 192.0.2.10:80 198.51.100.11:8080 --peer 192.0.2.2',
  ],
  flags: [
    ...initialServiceFlags,
    {
      name: 'output',
      type: 'string',
      placeholder: 'DIR',
      description: 'Write DIR/manifests/NAME.yaml and DIR/director.yaml.',
      default: packagedConfigFolder,
    },
  ],
  takesArguments: true,
  run: (input, io) => runInit(input, io, { addresses: listOwnSubnets(), tryService: checkFirstService }),
};

/** Text for a new file, or for the end of one. */
interface FileAddition {
  readonly path: string;
  readonly text: string;
  readonly isNew: boolean;
}

/** What `init` needs from the host, which tests replace: its addresses, and a trial of the new service. */
interface HostAccess {
  readonly addresses: readonly OwnAddress[];
  readonly tryService: typeof checkFirstService;
}

export async function runInit(input: CommandInput, io: CommandIo, host: HostAccess): Promise<number> {
  const folder = resolve(requireString(input, 'output'));
  // The VIPs of existing manifests do not count as the host's own addresses, because a running director has put them
  // there.
  const vips = listVips(folder);
  const ownAddresses = host.addresses.filter(({ ip }) => !vips.includes(ip));
  const service = readInitialService(input, ownAddresses);
  const manifests = {
    path: join(folder, 'manifests', `${service.name}.yaml`),
    text: formatManifests(service),
    isNew: true,
  };
  if (existsSync(manifests.path))
    throw nothingWrittenError(`${manifests.path} exists.`, 'Edit it, or choose another --name.');
  const settings = planSettings(join(folder, 'director.yaml'), service);
  const errors = findNewErrors(folder, manifests, settings);
  if (errors.length > 0) throw nothingWrittenError(errors.join(' '));
  const additions = settings === undefined ? [manifests] : [manifests, settings];
  for (const addition of additions) write(addition);
  const paragraphs = [
    additions.map(({ path, isNew }) => `${isNew ? 'Wrote' : 'Added failover to'} ${path}.`).join(' '),
    ...describeNetworkRequirements(service, ownAddresses),
    ...describeStart(service, folder),
  ];
  io.out(
    `${paragraphs.map((paragraph) => (paragraph.startsWith(' ') ? paragraph : wrapText(paragraph, '', 80))).join('\n\n')}\n`,
  );
  const configuration = readConfiguration(join(folder, 'director.yaml'));
  const isVipInOtherManifests = vips.includes(service.vip.ip);
  for (const warning of await host.tryService({
    service,
    file: manifests.path,
    configuration,
    isVipInOtherManifests,
  }))
    io.err(`\n${wrapText(`Warning: ${warning}`, '', 80)}\n`);
  return 0;
}

/** Returns the folder of the manifests, unless it has none. */
function listManifestPaths(folder: string): readonly string[] {
  const cwd = join(folder, 'manifests');
  return globSync('**/*.{yaml,yml,json}', { cwd }).length > 0 ? [cwd] : [];
}

function listVips(folder: string): readonly string[] {
  return listManifestPaths(folder)
    .flatMap((path) => groupResources(readManifestPaths([path]).objects.values()).virtualServices)
    .flatMap(({ spec }) => spec.addresses ?? [])
    .flatMap(({ ip }) => ip ?? []);
}

function nothingWrittenError(cause: string, hint = 'Nothing was written.'): LvsError {
  return new LvsError('LVS_CONFIG_INVALID', cause, { hint });
}

/** Returns what must be written to director.yaml, or undefined if the file needs no change. */
function planSettings(path: string, service: InitialService): FileAddition | undefined {
  const failover = service.directors.length === 0 ? '' : `\n${formatFailover(service)}`;
  if (!existsSync(path)) return { path, text: emptyConfiguration + failover, isNew: true };
  const existingFailover = readConfiguration(path).failover;
  if (failover === '' || isEqualJson(existingFailover?.directors?.toSorted(), service.directors.toSorted()))
    return undefined;
  if (existingFailover === undefined) return { path, text: failover, isNew: false };
  throw nothingWrittenError(
    `${path} has other failover settings.`,
    'Edit failover.directors there, and omit --peer.',
  );
}

/** Validates the result before anything is written, because a running director would read the files at once. */
function findNewErrors(
  folder: string,
  manifests: FileAddition,
  settings: FileAddition | undefined,
): readonly string[] {
  const trialFolder = mkdtempSync(join(tmpdir(), 'lvs-init-'));
  try {
    const [existingConfig, config, added] = [
      join(folder, 'director.yaml'),
      join(trialFolder, 'director.yaml'),
      join(trialFolder, 'added.yaml'),
    ];
    writeFileSync(
      config,
      (existsSync(existingConfig) ? readFileSync(existingConfig, 'utf8') : '') + (settings?.text ?? ''),
    );
    writeFileSync(added, manifests.text);
    const errorsOf = (paths: readonly string[]): readonly string[] =>
      validateManifests(paths, readConfiguration(config))
        .problems.filter(({ severity }) => severity === 'error')
        .map(({ message }) => message.replaceAll(added, manifests.path));
    const existing = listManifestPaths(folder);
    const existingErrors = existing.length > 0 ? errorsOf(existing) : [];
    return errorsOf([...existing, added]).filter((message) => !existingErrors.includes(message));
  } finally {
    rmSync(trialFolder, { recursive: true });
  }
}

function write({ path, text, isNew }: FileAddition): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    if (isNew) writeFileSync(path, text, { flag: 'wx' });
    else appendFileSync(path, text);
  } catch (cause) {
    const message = `Cannot write ${path}: ${formatErrorForUser(cause)}.`;
    throw new LvsError('LVS_CONFIG_INVALID', message, {
      cause,
      hint: 'Run it as root, or name another --output.',
    });
  }
}

function describeStart({ directors }: InitialService, folder: string): readonly string[] {
  const unit = 'lvs-operator-director';
  const isPackaged = folder === packagedConfigFolder;
  const manualStartCommand = `  lvs-operator director --manifests ${folder}/manifests --config ${folder}/director.yaml`;
  if (directors.length === 0)
    return [
      'Start the director, unless it runs:',
      isPackaged ? `  systemctl enable --now ${unit}` : manualStartCommand,
    ];
  return [
    'The directors authenticate their messages with a key, which both need. Make it once, unless it exists:',
    `  (set -C; umask 077; head -c 32 /dev/urandom | base64 >${packagedConfigFolder}/peer.key)`,
    `Copy ${isPackaged ? `${folder} with that key` : `${folder} and that key`} to the other director, and keep the permissions:`,
    [...new Set([folder, ...(isPackaged ? [] : [`${packagedConfigFolder}/peer.key`])])]
      .map((path) => `  scp -pr ${path} root@OTHER:${dirname(path)}/`)
      .join('\n'),
    'Then run on both:',
    [
      '  apt install keepalived && systemctl disable --now keepalived',
      isPackaged ? `  systemctl enable ${unit} && systemctl restart ${unit}` : manualStartCommand,
    ].join('\n'),
  ];
}
