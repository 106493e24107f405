import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LvsError, formatErrorForUser } from '#base';
import type { PageResponse } from '#http-server';

/** The static files of the page, by their path after the secret token in the URL. */
export type PageFiles = ReadonlyMap<string, PageResponse>;

const html = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>lvs-operator</title>
    <link rel="icon" href="icon.svg">
    <link rel="stylesheet" href="page.css">
    <script type="module" src="page.js"></script>
  </head>
  <body><noscript>This page needs JavaScript. "lvs-operator status" shows the same in a terminal.</noscript></body>
</html>
`;

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
  <rect width="32" height="32" rx="8" fill="#2557d6"/>
  <path d="M6 16h20M10 16c7 0 5-7 12-7h4M10 16c7 0 5 7 12 7h4" fill="none" stroke="#fff" stroke-width="2.6"
    stroke-linecap="round"/>
</svg>
`;

/**
 * Reads the script and the styles once, so that an upgrade of the package does not change a running page.
 * @param folder the folder with the built program and its page files
 * @throws LvsError LVS_CONFIG_INVALID
 */
export function readPageFiles(folder: string): PageFiles {
  const read = (name: string): string => {
    try {
      return readFileSync(join(folder, name), 'utf8');
    } catch (cause) {
      throw new LvsError('LVS_CONFIG_INVALID', `The page is missing: ${formatErrorForUser(cause)}.`, {
        cause,
        hint: 'Reinstall the package. In a checkout, run "npm run build" and start dist/lvs-operator.mjs.',
      });
    }
  };
  const file = (type: string, body: string): PageResponse => ({
    status: 200,
    contentType: `${type}; charset=utf-8`,
    body,
  });
  return new Map([
    ['', file('text/html', html)],
    ['icon.svg', file('image/svg+xml', icon)],
    ['page.css', file('text/css', read('lvs-operator-page.css'))],
    ['page.js', file('text/javascript', read('lvs-operator-page.mjs'))],
  ]);
}
