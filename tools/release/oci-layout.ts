/** Writes images in the OCI image layout. tar and gzip make the layers; the rest is a few JSON documents. */
import { hash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import type { ImageSettings } from '../dockerfile.ts';
import { FileTree, writeTar } from './file-tree.ts';
import type { Architecture } from './project.ts';

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

interface Image {
  /** The folder with its files. */
  readonly root: string;
  readonly architecture: Architecture;
  readonly settings: ImageSettings;
  /** Paths that get a layer of their own, so that a node pulls only what has changed. */
  readonly ownLayers: readonly string[];
  readonly isCompressed: boolean;
}

const mediaType = (name: string): string => `application/vnd.oci.image.${name}`;
const digestOf = (content: string | Buffer): string => `sha256:${hash('sha256', content)}`;

export class OciLayout {
  readonly #tree: FileTree;

  constructor(folder: string) {
    this.#tree = new FileTree(folder);
  }

  /** @returns the manifest */
  addImage({ root, architecture, settings, ownLayers, isCompressed }: Image): Descriptor {
    const rest = ['--anchored', ...ownLayers.map((each) => `--exclude=.${each}`), '.'];
    const layers: Descriptor[] = [];
    const diffIds: string[] = [];
    for (const members of [rest, ...ownLayers.map((each) => [`.${each}`])]) {
      const file = `${root}.tar`;
      // With a fixed date, releases share the layers that have not changed.
      writeTar(file, { folder: root, members, date: 0 });
      const tar = readFileSync(file);
      rmSync(file);
      const layer = isCompressed
        ? this.#addBlob('layer.v1.tar+gzip', gzipSync(tar))
        : this.#addBlob('layer.v1.tar', tar);
      layers.push(layer);
      diffIds.push(isCompressed ? digestOf(tar) : layer.digest);
    }
    const rootfs = { type: 'layers', diff_ids: diffIds };
    const image = { architecture, os: 'linux', config: settings, rootfs };
    const config = this.#addBlob('config.v1+json', JSON.stringify(image));
    return this.#addDocument('manifest.v1+json', { config, layers });
  }

  /** Completes the layout with one tag for all architectures. */
  addIndex(tag: string, images: ReadonlyMap<Architecture, Descriptor>): void {
    const manifests = [...images].map(([architecture, { mediaType: type, digest, size }]) => ({
      mediaType: type,
      digest,
      size,
      platform: { architecture, os: 'linux' },
    }));
    const index = this.#addDocument('index.v1+json', { manifests });
    const tagged = { ...index, annotations: { 'org.opencontainers.image.ref.name': tag } };
    this.#tree.write('index.json', JSON.stringify({ schemaVersion: 2, manifests: [tagged] }));
    this.#tree.write('oci-layout', JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  }

  #addDocument(type: string, fields: object): Descriptor {
    return this.#addBlob(type, JSON.stringify({ schemaVersion: 2, mediaType: mediaType(type), ...fields }));
  }

  #addBlob(type: string, content: string | Buffer): Descriptor {
    const digest = digestOf(content);
    this.#tree.write(blobPath(digest), content);
    return { mediaType: mediaType(type), digest, size: Buffer.byteLength(content) };
  }
}

/** Relative to the layout. */
export function blobPath(digest: string): string {
  return path.join('blobs', ...digest.split(':'));
}
