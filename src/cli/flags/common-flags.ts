import type { Flag } from '../command.ts';

export const stateDirFlag: Flag = {
  name: 'state-dir',
  type: 'string',
  placeholder: 'DIR',
  description: 'Directory for the state and status files. It must survive restarts.',
  default: '/var/lib/lvs-operator',
};

export const configFlag: Flag = {
  name: 'config',
  type: 'string',
  placeholder: 'FILE',
  description: 'DirectorConfiguration file with the settings of this host.',
};

export const namespaceFlag: Flag = {
  name: 'namespace',
  short: 'n',
  type: 'string',
  placeholder: 'NS',
  description: 'Namespace to use instead of that of the kubeconfig context.',
};
