import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { wrapComments, wrapMarkdown } from '../../tools/wrap-lines.ts';

const x = (count) => 'x'.repeat(count);

describe('wrapping', () => {
  for (const [what, wrap, text, wrapped = text] of [
    ['keeps a line that fits', wrapMarkdown, `${x(118)} a\nb\n`],
    ['moves a word into the next line', wrapMarkdown, `${x(119)} a\nb\n`, `${x(119)}\na b\n`],
    ['keeps list items apart', wrapMarkdown, `- ${x(118)} a\n- b\n`, `- ${x(118)}\n  a\n- b\n`],
    ['starts no list by accident', wrapMarkdown, `${x(118)} a 1. b\n`, `${x(118)}\na 1. b\n`],
    [
      'keeps code, tables and long words',
      wrapMarkdown,
      `\`\`\`\n${x(120)} a\n\`\`\`\n| ${x(120)} |\n${x(130)}\n`,
    ],
    ['continues a comment', wrapComments, `// ${x(137)} a\nf();\n`, `// ${x(137)}\n// a\nf();\n`],
    ['opens a doc comment', wrapComments, `/** ${x(136)} a */\n`, `/**\n * ${x(136)}\n * a\n */\n`],
    ['keeps a long message', wrapComments, `f('${x(100)} ${x(100)}');\n`],
  ])
    it(what, () => assert.equal(wrap(text), wrapped));
});
