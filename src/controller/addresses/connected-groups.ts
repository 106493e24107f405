/**
 * Finds the strongly connected components of a graph (Tarjan 1972), in time linear in nodes and edges.
 * @param edges the successors of each node; a node that is not a key has none
 * @returns every node once, with the components in reverse topological order
 */
export function findStrongComponents<Node>(
  edges: ReadonlyMap<Node, readonly Node[]>,
): readonly (readonly Node[])[] {
  const components: Node[][] = [];
  /** The discovery index of each node, or Infinity once its component is known. */
  const discoveryIndex = new Map<Node, number>();
  /** The low-link of each node: the lowest discovery index that it can reach. */
  const lowLink = new Map<Node, number>();
  const stack: Node[] = [];
  const path: { readonly node: Node; readonly next: Iterator<Node> }[] = [];
  const enter = (node: Node): void => {
    lowLink.set(node, discoveryIndex.size);
    discoveryIndex.set(node, discoveryIndex.size);
    stack.push(node);
    path.push({ node, next: (edges.get(node) ?? []).values() });
  };
  const lowerLowLink = (node: Node, order: number): void => {
    lowLink.set(node, Math.min(lowLink.get(node) ?? order, order));
  };
  for (const start of edges.keys()) {
    if (discoveryIndex.has(start)) continue;
    enter(start);
    // The search is iterative, because a chain may have thousands of nodes.
    for (let step = path.at(-1); step !== undefined; step = path.at(-1)) {
      const { node, next } = step;
      const { done, value } = next.next();
      if (done !== true) {
        const order = discoveryIndex.get(value);
        if (order === undefined) enter(value);
        else lowerLowLink(node, order);
        continue;
      }
      path.pop();
      const nodeLowLink = lowLink.get(node) ?? 0;
      const caller = path.at(-1);
      if (nodeLowLink === discoveryIndex.get(node)) {
        const group = stack.splice(stack.lastIndexOf(node));
        for (const member of group) discoveryIndex.set(member, Infinity);
        components.push(group);
      } else if (caller !== undefined) lowerLowLink(caller.node, nodeLowLink);
    }
  }
  return components;
}
