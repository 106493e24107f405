import type { RealServerResource } from '#api';

/**
 * Whether the controller generates a RealServer from a Gateway. It writes the VirtualService separately, so the two
 * disagree for a moment in every change. That is no mistake of a user's, and a lasting cause is reported for the
 * VirtualService. The name decides, because directors do not keep the owners of objects.
 */
export function isGenerated({ metadata, spec }: RealServerResource): boolean {
  const { name = '', port } = spec.virtualServiceRef ?? {};
  return name.endsWith('.gateway') && metadata.name.startsWith(`${name}.${port}.`);
}
