import type { ImageRecipe } from './images.ts';

/** Has the files of programs/ in /programs. The arguments of a container name one. */
export const perlImage: ImageRecipe = {
  name: 'library/perl:latest',
  script: `install_programs /usr/bin/perl
    cp -a --parents /usr/lib/x86_64-linux-gnu/perl-base /image; cp -r /build/test/real-cluster/programs /image`,
  settings: { Entrypoint: ['/bin/perl'] },
};
