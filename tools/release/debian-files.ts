/** Copies files of a Debian system into the image, with their libraries and a record of their packages. */
import { existsSync, readFileSync, readdirSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { listNeededLibraries } from './elf.ts';
import type { FileTree } from './file-tree.ts';
import { architectures, type Architecture } from './project.ts';

/** Where scanners look for packages in images without a package manager. */
const packageRecords = '/var/lib/dpkg/status.d';

export interface DebianSystem {
  /** `/`, or packages that `unpackPackages` has unpacked. */
  readonly root: string;
  readonly architecture: Architecture;
}

/** /bin, /sbin and /lib are links into /usr, but packages may still name files by them. */
const belowUsr = (file: string): string => file.replace(/^(?=\/(?:lib|lib64|bin|sbin)\/)/, '/usr');

export class DebianFiles {
  readonly libraryFolder: string;
  readonly #root: string;
  readonly #image: FileTree;
  /** As paths of the system, with links resolved. */
  readonly #copied = new Set<string>();

  constructor({ root, architecture }: DebianSystem, image: FileTree) {
    this.libraryFolder = `/usr/lib/${architectures[architecture].triplet}`;
    this.#root = realpathSync(root);
    this.#image = image;
  }

  locate(file: string): string {
    return path.join(this.#root, file);
  }

  /** A link becomes the file that it points to. */
  addFile(file: string, mode = 0o644): void {
    if (!existsSync(this.locate(file))) throw new Error(`${file} is missing. Install its Debian package.`);
    const source = realpathSync(this.locate(file));
    this.#image.copy(source, file, mode);
    this.#copied.add(path.join('/', path.relative(this.#root, source)));
  }

  addProgram(file: string): void {
    this.addFile(file, 0o755);
    this.addLibrariesOf(file);
  }

  /** @param file is in the image already */
  addLibrariesOf(file: string): void {
    for (const name of listNeededLibraries(path.join(this.#image.root, file))) {
      const library = path.isAbsolute(name) ? belowUsr(name) : `${this.libraryFolder}/${name}`;
      if (!existsSync(path.join(this.#image.root, library))) this.addProgram(library);
    }
  }

  /** Adds the description and the copyright file of each package that a copied file comes from. */
  addPackageRecords(): void {
    const owners = this.#readOwners();
    const records = readFileSync(this.locate('/var/lib/dpkg/status'), 'utf8').split('\n\n');
    const names = [...this.#copied].map((file) => {
      const owner = owners.get(file);
      if (owner === undefined) throw new Error(`${file} belongs to no Debian package.`);
      return owner;
    });
    for (const name of new Set(names)) {
      const record = records.find((each) => each.startsWith(`Package: ${name}\n`));
      if (record === undefined) throw new Error(`dpkg has no record of the package ${name}.`);
      this.#image.write(`${packageRecords}/${name}`, `${record}\n`);
      const copyright = `/usr/share/doc/${name}/copyright`;
      if (existsSync(this.locate(copyright))) this.#image.copy(this.locate(copyright), copyright);
    }
  }

  #readOwners(): Map<string, string> {
    const folder = this.locate('/var/lib/dpkg/info');
    const owners = new Map<string, string>();
    for (const list of readdirSync(folder).filter((name) => name.endsWith('.list'))) {
      const name = list.replace(/(?::\w+)?\.list$/, '');
      for (const file of readFileSync(path.join(folder, list), 'utf8').split('\n'))
        owners.set(belowUsr(file), name);
    }
    return owners;
  }
}

export interface DebianPackage {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  /** `NAME`, `NAME (VERSION)`, or empty if the source package has the same name and version. */
  readonly source: string;
  /** Of Debian, for example 13. */
  readonly release: string;
}

/** Reads what `addPackageRecords` has written into an image. */
export function listDebianPackages(image: string): DebianPackage[] {
  const read = (file: string): string => readFileSync(path.join(image, file), 'utf8');
  const release = /^VERSION_ID="(.+)"/m.exec(read('/usr/lib/os-release'))?.[1] ?? '';
  return readdirSync(path.join(image, packageRecords))
    .toSorted()
    .map((name) => {
      const record = read(`${packageRecords}/${name}`);
      const field = (key: string): string => new RegExp(`^${key}: (.+)$`, 'm').exec(record)?.[1] ?? '';
      return {
        name,
        version: field('Version'),
        architecture: field('Architecture'),
        source: field('Source'),
        release,
      };
    });
}
