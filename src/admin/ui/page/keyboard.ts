/** Shortcuts. Everything else is a link, a button or a field, and works with Tab and Enter. */
import { parseRoute } from './route.ts';

export const shortcuts = [
  ['/', 'search'],
  ['j k', 'next and previous service'],
  ['Enter', 'open'],
  ['Esc', 'all services'],
] as const;

export function handleKey(event: KeyboardEvent): void {
  if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
  const search = document.querySelector('input');
  const links = [...document.querySelectorAll<HTMLElement>('.services .open')];
  const position = links.findIndex((link) => link === document.activeElement);
  const isTyping = event.target === search;
  if (event.key === 'Escape') {
    search?.blur();
    if (Object.keys(parseRoute(location.hash)).length > 0) location.hash = '';
  } else if (isTyping ? event.key === 'Enter' || event.key === 'ArrowDown' : event.key === 'j')
    links[position + 1]?.focus();
  else if (!isTyping && event.key === 'k') links[Math.max(0, position - 1)]?.focus();
  else if (!isTyping && event.key === '/') search?.focus();
  else return;
  event.preventDefault();
}
