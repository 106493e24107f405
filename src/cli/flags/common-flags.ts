import type { Flag } from '../command.ts';

export const stateDirFlag: Flag = {
  name: 'state-dir',
  type: 'string',
  placeholder: 'DIR',
  description: 'Folder for the ledger and the status file. It must survive restarts.',
  default: '/var/lib/lvs-operator',
};

export const configFlag: Flag = {
  name: 'config',
  type: 'string',
  placeholder: 'FILE',
  description: 'DirectorConfiguration file with settings of this host.',
};
