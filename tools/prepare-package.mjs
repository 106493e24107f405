/**
 * npm's `prepare` script: sees that the project's Node.js starts, and builds `dist/` for `npm pack` and for an installation
 * from a Git URL. It is plain JavaScript, because a fresh clone has only the Node.js of its user.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import path from 'node:path';

const { env } = process;
const node = 'node_modules/node/bin/node';
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
const isTemporaryClone = /[\\/]_cacache[\\/]tmp[\\/]git-clone/.test(process.cwd());

/** `npm ci` in a checkout, and the `npm install` with which npm sets up a Git clone, only install tools. */
function isSettingUp() {
  if (env._PACOTE_NO_PREPARE_ !== undefined) return true;
  const isOwnProject = !isGlobal && realpathSync(env.npm_config_local_prefix ?? '.') === process.cwd();
  return isOwnProject && ['ci', 'install'].includes(env.npm_command);
}

/**
 * `npm install --global GIT-URL` passes `--global` on to that inner `npm install`, which therefore installs no tools. Instead it
 * replaces the destination with a link to the temporary clone, so the package would vanish together with the clone.
 */
function restoreDestination() {
  if (!isGlobal || !isTemporaryClone) return;
  const destination = path.join(env.npm_config_global_prefix, 'lib/node_modules', env.npm_package_name);
  if (!lstatSync(destination, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  if (realpathSync(destination) !== process.cwd()) return;
  unlinkSync(destination);
  mkdirSync(destination);
}

function run(command, ...args) {
  const local = { npm_config_global: 'false', npm_config_location: 'project', npm_config_dry_run: 'false' };
  // Standard output belongs to npm, which prints the name of the archive there.
  execFileSync(command, args, {
    env: { ...env, ...local },
    stdio: ['ignore', process.stderr, process.stderr],
  });
}

if (spawnSync(node, ['--version']).stderr?.includes('libatomic')) {
  const { buildSync } = await import('esbuild');
  const outfile = 'build/provide-libatomic.mjs';
  const entryPoints = ['tools/debian/provide-libatomic.ts'];
  buildSync({ entryPoints, outfile, bundle: true, packages: 'external', platform: 'node', format: 'esm' });
  const { provideLibatomic } = await import(`../${outfile}`);
  await provideLibatomic(node).catch(({ message }) => {
    console.error(`Node.js needs libatomic. Install it, because Debian's could not be unpacked: ${message}`);
    process.exit(1);
  });
}

if (!isSettingUp()) {
  restoreDestination();
  if (!existsSync(node)) run('npm', 'ci', '--include=dev', '--include=optional', `--prefix=${process.cwd()}`);
  // With --ignore-scripts, some versions of npm run this script, but not `postpack`.
  const isPacked =
    isTemporaryClone || (env.npm_command === 'pack' && env.npm_config_ignore_scripts !== 'true');
  run(node, 'tools/release/npm-package.ts', ...(isPacked ? ['--packed'] : []));
}
