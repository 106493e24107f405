/**
 * Adds all elements to the end of a list, and allocates nothing else. For loops over all services: until V8 has optimized one,
 * which takes hundreds of passes, `for … of` makes an object for each step. `push(...more)` overflows the stack with long lists.
 */
export function append<Element>(list: Element[], more: readonly Element[]): void {
  for (let index = 0; index < more.length; index++) list.push(more[index] as Element);
}
