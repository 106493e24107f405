/** The addresses of the cluster. README.md has the drawing, and node/init.sh follows the same plan. */

/** The control plane and the image registry. It is the nodes' default gateway, and forwards nothing. */
export const controlPlaneAddress = '192.0.2.1';
export const clientAddress = '192.0.2.200';
export const imageRepository = `${controlPlaneAddress}:5000`;

export const nodeNumbers = [1, 2] as const;

export const nodeName = (number: number): string => `node${number}`;
export const nodeAddress = (number: number): string => `192.0.2.1${number}`;
export const podNetwork = (number: number): string => `10.244.${number}.0/24`;

/** The account for the images below `private/` in that registry. */
export const pullAccount = { USER: 'puller', PASSWORD: 'only-for-tests' };
