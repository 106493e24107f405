import type { Logger } from '#base';
import { directorLabel, isDirectorNode, nodeType, type NodeRecord } from '#cluster';
import { isKubeError, type KubeClient, type ReadableStore, type WorkResult } from '#kube';

/** Marks a director label that the controller has set, and may therefore remove. */
export const bySelectorLabel = 'networking.lvs-operator.io/director-by-selector';

interface Requirement {
  readonly key: string;
  /** Undefined if any value will do. */
  readonly value: string | undefined;
  readonly isNegated: boolean;
}

/** A node must meet every requirement. */
export type NodeSelector = readonly Requirement[];

const requirementPattern = /^(?:!([\w./-]+)|([\w./-]+)(?:(==?|!=)([\w.-]*))?)$/;

/**
 * Parses a selector as `kubectl get --selector` takes it, without `in` and `notin`.
 * @returns undefined if it is invalid, or if it names our own labels, which would make it undo its own result
 */
export function parseNodeSelector(text: string): NodeSelector | undefined {
  const requirements: Requirement[] = [];
  for (const part of text.split(',')) {
    const [, negatedKey, key = negatedKey, operator, value] = requirementPattern.exec(part.trim()) ?? [];
    if (key === undefined || key === directorLabel || key === bySelectorLabel) return undefined;
    requirements.push({ key, value, isNegated: negatedKey !== undefined || operator === '!=' });
  }
  return requirements;
}

/** Returns the merge patch for a node's labels, or undefined if they are right. A label that a user has set stays. */
export function labelChanges(
  node: Pick<NodeRecord, 'labels'>,
  selector: NodeSelector,
): Readonly<Record<string, '' | null>> | undefined {
  const { labels } = node;
  const isSelected = selector.every(
    ({ key, value, isNegated }) =>
      (Object.hasOwn(labels, key) && (value === undefined || labels[key] === value)) !== isNegated,
  );
  if (isSelected ? isDirectorNode(node) : !Object.hasOwn(labels, bySelectorLabel)) return undefined;
  const value = isSelected ? '' : null;
  return { [directorLabel]: value, [bySelectorLabel]: value };
}

export interface DirectorLabelsOptions {
  readonly nodes: Pick<ReadableStore<NodeRecord>, 'get'>;
  readonly selector: NodeSelector;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly fieldManager: string;
  readonly logger: Logger;
}

/**
 * Gives the director label to a node that the selector matches, and removes it from one that no longer matches. Only
 * the controller evaluates the selector. If every process did, they would disagree during a rollout, and a director
 * that a new selector excludes would not clean up.
 */
export async function labelDirector(
  { nodes, selector, client, fieldManager, logger }: DirectorLabelsOptions,
  name: string,
  signal: AbortSignal,
): Promise<WorkResult> {
  const node = nodes.get(name);
  const labels = node && labelChanges(node, selector);
  if (labels === undefined) return { kind: 'done' };
  try {
    await client.mergePatch(nodeType, { name }, { metadata: { labels } }, { fieldManager, signal });
    const isAdded = labels[directorLabel] !== null;
    logger.info(`a node ${isAdded ? 'gets' : 'loses'} the director label by the selector`, { node: name });
  } catch (error) {
    if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
  }
  return { kind: 'done' };
}
