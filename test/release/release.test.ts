/** A fast release for amd64, opened and run as its users do. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { before, describe, it } from 'node:test';
import { readDockerfile } from '../../tools/dockerfile.ts';
import { chartFolder, runHelm } from '../../tools/generate-chart.ts';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { listNeededLibraries } from '../../tools/release/elf.ts';
import { listFiles } from '../../tools/release/file-tree.ts';
import { readBundledPackage } from '../../tools/release/licences.ts';
import { repository } from '../../tools/release/project.ts';
import { blocksOf, commandsOf, isShell, manualPages, readPage } from '../docs/pages.ts';
import { assertShown, findExchanges } from '../docs/transcript.ts';
import { assertNpmInstallation, assertWorks, makeScratch, shell, unpackImage, version } from './inspect.ts';

const scratch = makeScratch();
const release = path.join(scratch, 'release');
const names = {
  licences: 'THIRD-PARTY-LICENSES.txt',
  yaml: 'install.yaml',
  tarball: `lvs-operator-${version}-linux-amd64.tar.gz`,
  sbom: `lvs-operator-${version}.cdx.json`,
  image: `lvs-operator-${version}.oci.tar`,
  chart: `lvs-operator-chart-${version}.tgz`,
  npm: `lvs-operator-npm-${version}.tgz`,
  deb: `lvs-operator_${version}_amd64.deb`,
};
const locate = (kind: keyof typeof names): string => path.join(release, names[kind]);
const read = (...parts: string[]): string => readFileSync(path.join(...parts), 'utf8');
const kubectl = findKubernetesProgram('kubectl');
const build = (...flags: string[]) =>
  shell('"$@"', repository, process.execPath, 'tools/release.ts', ...flags);

before(async () => {
  await shell('touch notes.txt lvs-operator_0.0.1_amd64.deb', release);
  await build('--arch=amd64', '--fast', `--out=${release}`);
});

describe('the folder', () => {
  it('has a checksum for each file of this release, no earlier release, and what the user put there', async () => {
    const checked = await shell('sha256sum --check SHA256SUMS', release);
    assert.deepEqual(checked.match(/^.*(?=: OK$)/gm), Object.values(names));
    assert.deepEqual(listFiles(release), [...Object.values(names), 'SHA256SUMS', 'notes.txt'].toSorted());
  });

  it('has every file that the manual names', () => {
    const pattern = /lvs-operator(?:-chart|-npm)?[-_]\d[\w.-]+\.(?:deb|gz|tar|tgz|json)/g;
    const named = new Set(manualPages.flatMap((page) => readPage(page).match(pattern) ?? []));
    assert.deepEqual(named, new Set(Object.values(names).filter((name) => name.startsWith('lvs-'))));
  });

  it('stays as it is after a mistyped flag', async () => {
    await assert.rejects(
      build('--arch=x64', `--out=${release}`),
      /--arch has no choice "x64"[^]*amd64, arm64/,
    );
    await assert.rejects(
      build('--image=example.org/lvs:1', `--out=${release}`),
      /--image must .* have no tag/,
    );
    assert.ok(listFiles(release).includes(names.deb));
  });
});

describe('the Debian package', () => {
  const root = path.join(scratch, 'deb');
  before(() => shell('dpkg-deb --raw-extract "$1" deb', scratch, locate('deb')));

  it('belongs to root, has a checksum for each file, and marks its settings', async () => {
    const entries = (await shell('dpkg-deb --contents "$1"', scratch, locate('deb'))).trim().split('\n');
    assert.deepEqual(
      entries.filter((line) => !/^(?:[d-]rwxr-xr-x|-rw-r--r--|lrwxrwxrwx) root\/root /.test(line)),
      [],
    );
    const files = listFiles(root).filter((file) => !file.startsWith('DEBIAN/'));
    assert.deepEqual((await shell('md5sum --check DEBIAN/md5sums', root)).match(/^.*(?=: OK$)/gm), files);
    assert.match(read(root, 'DEBIAN/conffiles'), /^\/etc\/lvs-operator\/director\.yaml$/m);
  });

  it('has a manual page for each command, which man shows without a warning', async () => {
    const man = 'MANWIDTH=80 LC_ALL=C.UTF-8 man --warnings -M usr/share/man "$@" 2>&1';
    const pages = readdirSync(path.join(root, 'usr/share/man/man1')).map((file) => file.replace('.1.gz', ''));
    const help = await shell('usr/lib/lvs-operator/node usr/bin/lvs-operator --help', root);
    const commands = help.match(/(?<=^ {2})[a-z-]+(?= {2})/gm) ?? [];
    assert.deepEqual(
      new Set(pages),
      new Set([
        'kubectl-lvs',
        'kubectl_complete-lvs',
        'lvs-operator',
        ...commands.map((name) => `lvs-operator-${name}`),
      ]),
    );
    const text = await shell(man, root, 'kubectl-lvs', 'lvs-operator-init');
    assert.doesNotMatch(text, /^troff:/m);
    assert.match(
      text,
      /^ +init +Write the configuration[^]*^ +--peer ADDRESS\n[^]*^ +lvs-operator init 192/m,
    );
  });

  it('has the guide and the examples, laid out so that the links between them work', async () => {
    await shell(
      'for name in README.md docs examples; do diff -r "$1/$name" $name; done',
      path.join(root, 'usr/share/doc/lvs-operator'),
      repository,
    );
  });

  it('depends on the package of every library that it needs', async () => {
    const script = `find usr -name node -o -name '*.node' | xargs ldd | grep -o '/[^/ ]*\\.so[^/ ]* (' | tr -d ' (' |
      sort -u | sed 's|^|*/x86_64-linux-gnu|' | xargs dpkg-query --search | cut -d: -f1`;
    const needed = new Set((await shell(script, root)).trim().split('\n'));
    const listed = /^Depends: (.*)/m.exec(read(root, 'DEBIAN/control'))?.[1]?.match(/lib[^ ,]+/g);
    assert.deepEqual(new Set(listed), needed);
  });
});

describe('the tarball', () => {
  const root = path.join(scratch, 'tarball');
  before(() => shell('tar -xf "$1" --strip-components=1', root, locate('tarball')));

  it('runs in any folder', () => {
    const program = path.join(root, 'usr/lib/lvs-operator');
    return assertWorks(path.join(root, 'usr/bin/lvs-operator'), path.join(program, 'node'), program);
  });

  it('is a plugin of kubectl through a link, with its own Node.js', async () => {
    const script = 'ln -s "$1/usr/bin/kubectl-lvs" "$(command -v readlink)" .; PATH=$PWD "$2" lvs --version';
    assert.ok((await shell(script, path.join(scratch, 'bin'), root, kubectl)).includes(version));
  });
});

describe('docs/guides/packages.md', () => {
  const commandsBelow = (heading: string): string[] =>
    blocksOf('docs/guides/packages.md')
      .filter((block) => block.heading === heading && isShell(block))
      .flatMap(commandsOf);
  const folder = path.join(scratch, 'reader');
  before(() => shell('mkdir dist host; ln -s "$1" dist', folder, release));

  it('installs the tarball, and upgrades it without touching the settings', async () => {
    // The other commands need systemd.
    const commands = commandsBelow('Tarball').filter((line) => !line.startsWith('system'));
    const script = commands.map((line) => line.replace(/ \/$/, ' host')).join('\n');
    const settings = 'host/etc/lvs-operator/director.yaml';
    await shell(
      `${script}\ngrep -q DirectorConfiguration ${settings}; echo mine >${settings}\n${script}`,
      folder,
    );
    assert.equal(read(folder, settings), 'mine\n');
    for (const exchange of findExchanges('docs/guides/packages.md', 'Tarball'))
      assertShown(exchange, await shell(exchange.command, folder));
    assert.ok((await shell('host/usr/bin/lvs-operator --version', folder)).includes(version));
  });

  it('installs the npm package, which needs no registry', async () => {
    await shell(`${commandsBelow('npm').join()} --offline --prefix npm`, folder);
    await assertNpmInstallation(path.join(folder, 'npm'));
  });
});

describe('the image', () => {
  let root: string;
  before(async () => void (root = await unpackImage(locate('image'), 'amd64', path.join(scratch, 'image'))));

  it('has the tag of the version and the settings of the Dockerfile', async () => {
    const config = await shell(
      'skopeo inspect --config "oci-archive:$1:$2"',
      scratch,
      locate('image'),
      version,
    );
    assert.deepEqual(JSON.parse(config).config, readDockerfile(repository).settings);
  });

  it('runs each of its programs with its own libraries', async () => {
    const programs = {
      'lvs-operator --version': version,
      'kubectl-lvs --version': version,
      'haproxy -v': 'HAProxy version 3.0',
      'keepalived --version': 'Keepalived v2.3',
      'bird --version': 'BIRD version 2.',
      'nft --version': 'nftables',
      'ip -V': 'iproute2',
      'iptables-legacy --match conntrack --help': '--ctstate',
    };
    for (const [command, expected] of Object.entries(programs)) {
      const script = `unshare --map-root-user --root="$1" ${command} 2>&1`;
      assert.ok(
        (await shell(`PATH=/usr/sbin:/usr/bin ${script}`, scratch, root)).includes(expected),
        command,
      );
    }
  });

  it('is described by the SBOM, and has the copyright file of each Debian package', () => {
    const { components } = JSON.parse(read(locate('sbom'))) as {
      components: { name: string; purl?: string }[];
    };
    const debian = components.filter(({ purl }) => purl?.startsWith('pkg:deb/')).map(({ name }) => name);
    assert.deepEqual(debian, readdirSync(path.join(root, 'var/lib/dpkg/status.d')).toSorted());
    for (const name of ['haproxy', 'keepalived', 'libc6']) assert.ok(debian.includes(name), name);
    for (const name of debian) assert.notEqual(read(root, 'usr/share/doc', name, 'copyright'), '');
  });

  it('takes the libraries that readelf names', async () => {
    for (const file of ['usr/sbin/haproxy', 'usr/bin/node', 'usr/lib64/ld-linux-x86-64.so.2']) {
      const output = await shell('readelf --program-headers --dynamic "$1"', root, file);
      const expected = output.match(/(?<=Shared library: \[|interpreter: )[^\]]+/g) ?? [];
      assert.deepEqual(listNeededLibraries(path.join(root, file)), expected);
    }
  });
});

describe('for Kubernetes', () => {
  it('the packaged chart renders what the folder does', () => {
    const [packaged, source] = [locate('chart'), chartFolder].map((chart) =>
      runHelm(['template', 'lvs-operator', chart, '--set=switch.enabled=true']),
    );
    assert.equal(packaged, source);
    assert.match(runHelm(['show', 'readme', locate('chart')]), /^helm install /m);
  });

  it('install.yaml has the objects of deploy/', async () => {
    const script = 'cp "$2" .; echo "resources: [install.yaml]" >kustomization.yaml; "$1" kustomize';
    assert.equal(
      await shell(script, path.join(scratch, 'kustomize'), kubectl, locate('yaml')),
      await shell('"$1" kustomize deploy', repository, kubectl),
    );
  });
});

describe('licences', () => {
  it('the SBOM and the licence file name what is bundled, and no tool', () => {
    const bundled = ['Node.js', 'koffi', 'zod', 're2js', '@kubernetes/client-node', 'sonic-boom'];
    const sections = read(locate('licences')).match(/(?<=^={80}\n)\S+(?= \d)/gm) ?? [];
    const { components } = JSON.parse(read(locate('sbom'))) as {
      components: { name: string; purl?: string }[];
    };
    const listed = components.filter(({ purl }) => purl?.startsWith('pkg:npm/')).map(({ name }) => name);
    assert.deepEqual([...listed, 'Node.js'], sections);
    for (const name of bundled) assert.ok(sections.includes(name), name);
    for (const name of ['typescript', 'esbuild', '@types/node']) assert.ok(!sections.includes(name), name);
  });

  it('a package with an unknown licence, or without its text, stops the release', () => {
    const folder = path.join(scratch, 'library');
    cpSync(path.join(repository, 'node_modules/ms/package.json'), path.join(folder, 'package.json'));
    assert.throws(() => readBundledPackage(folder), /ms has no licence file/);
    writeFileSync(path.join(folder, 'package.json'), '{ "name": "other", "license": "GPL-2.0-only" }');
    assert.throws(() => readBundledPackage(folder), /other has the licence GPL-2\.0-only/);
  });
});

it('actionlint accepts the workflow, and rejects a mistake in it', async () => {
  const actionlint = findKubernetesProgram('actionlint');
  const script = 'sed "$2" .github/workflows/ci.yaml | "$1" -';
  await shell(script, repository, actionlint, '');
  await assert.rejects(
    shell(script, repository, actionlint, 's/needs: test/needs: tests/'),
    /does not exist/,
  );
});

it('the workflow names every action by its commit', () => {
  const actions = read(repository, '.github/workflows/ci.yaml').match(/uses: .*/g) ?? ['none'];
  for (const action of actions) assert.match(action, /@[\da-f]{40} # v\d+\.\d+\.\d+$/);
});
