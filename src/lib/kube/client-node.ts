// The only part of client-node in use. It is imported here by name, so that the bundle leaves out the rest: some 15
// MB of generated text that would be read at every start.
export { KubeConfig } from '@kubernetes/client-node';
