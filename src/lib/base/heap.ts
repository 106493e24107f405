/** A binary min-heap. */
export { default as Heap } from 'tinyqueue';
