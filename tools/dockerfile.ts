/** Reads a Dockerfile of this project, so that the same image can be built without Docker. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** The `config` of an OCI image. */
export interface ImageSettings {
  readonly User?: string;
  readonly Env?: readonly string[];
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  readonly StopSignal?: string;
}

export interface Dockerfile {
  /** The image of the first stage. */
  readonly base: string;
  /** Its Debian release. */
  readonly suite: string;
  /** The Debian packages that it installs. */
  readonly packages: readonly string[];
  /** Its last command, which lays out the image in /image. */
  readonly assemble: string;
  readonly settings: ImageSettings;
}

export function readDockerfile(checkout: string): Dockerfile {
  const file = path.join(checkout, 'Dockerfile');
  const text = readFileSync(file, 'utf8');
  const find = (pattern: RegExp): string => {
    const found = pattern.exec(text)?.[1];
    if (found === undefined) throw new Error(`${file} has no line that matches ${pattern}.`);
    return found;
  };
  return {
    base: find(/^FROM (\S+)/m),
    suite: find(/^FROM node:\d+-(\w+)-slim/m),
    packages: find(/--no-install-recommends (.+)$/m).split(' '),
    assemble: find(/^RUN (.+ \/image)$/m),
    settings: {
      User: find(/^USER (.+)$/m),
      Env: text.match(/(?<=^ENV ).+$/gm) ?? [],
      Entrypoint: JSON.parse(find(/^ENTRYPOINT (.+)$/m)),
      Cmd: JSON.parse(find(/^CMD (.+)$/m)),
    },
  };
}
