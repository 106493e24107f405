import { errorCodes } from '#base';

/** docs/reference/errors.md: the closed list of error codes, in the order of the registry. */
export function renderErrorReference(): string {
  const rows = Object.entries(errorCodes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |`);
  return `<!-- Generated from src/lib/base/errors.ts by "npm run generate". Do not edit. -->

# Error codes

Every expected error has one of these codes: as \`code\` in the log, and beside its object in \`lvs-operator status\`. Match
on the code, because messages may change between releases. A retired code is never reused.

| Code | Meaning |
| --- | --- |
${rows.join('\n')}
`;
}
