import type { Importer } from './importer.ts';
import { ipvsadmImporter } from './ipvsadm/ipvsadm-importer.ts';
import { keepalivedImporter } from './keepalived/keepalived-importer.ts';
import { ldirectordImporter } from './ldirectord/ldirectord-importer.ts';
import { metallbImporter } from './metallb/metallb-importer.ts';

/** All sources, in the order in which the help lists them. */
export const importers: readonly Importer[] = [
  keepalivedImporter,
  ldirectordImporter,
  ipvsadmImporter,
  metallbImporter,
];
