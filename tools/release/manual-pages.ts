/** The manual pages, in the macros of man(7). They are made of the same texts as the help. */
import type { Flag, ListedCommand } from '../../src/cli/command.ts';
import { documentFolder } from './program.ts';
import { project } from './project.ts';

/** Text stays text: no character of it starts a request or an escape, or becomes a typographic one. */
function escapeText(text: string): string {
  const special: Readonly<Record<string, string>> = { '\\': '\\e', '-': '\\-', '^': '\\(ha', '~': '\\(ti' };
  const codeOf = (character: string): string => character.charCodeAt(0).toString(16).toUpperCase();
  return text
    .replaceAll(/[\\^~-]/g, (character) => special[character] ?? character)
    .replaceAll("'", '\\(aq')
    .replaceAll('`', '\\(ga')
    .replaceAll(/[\u00A0-\uFFFF]/g, (character) => `\\[u${codeOf(character).padStart(4, '0')}]`)
    .replaceAll(/^\./gm, '\\&.');
}

const paragraph = (text: string): string => `.PP\n${escapeText(text.replaceAll(/\s+/g, ' '))}`;
const verbatim = (text: string): string => `.PP\n.nf\n${escapeText(text)}\n.fi`;
const item = (term: string, text: string): string => `.TP\n\\fB${escapeText(term)}\\fR\n${escapeText(text)}`;

/** An indented block of the help is as wide as a terminal. If it explains terms, man can wrap it within its own margins. */
function formatBlock(text: string): string {
  const rows = text.split(/\n(?= {2}\S)/).map((row) => /^ {2}(\S.*?) {2,}([^]+)/.exec(row));
  if (!rows.every((row) => row !== null)) return verbatim(text);
  return rows.map(([, term = '', meaning = '']) => item(term, meaning.replaceAll(/\s+/g, ' '))).join('\n');
}

type Sections = Readonly<Record<string, readonly string[]>>;

function formatPage(name: string, summary: string, date: string, sections: Sections): string {
  const title = `.TH ${escapeText(name.toUpperCase())} 1 ${date} "lvs\\-operator ${project.version}"`;
  const all = { NAME: [escapeText(`${name} - ${summary.replace(/\.$/, '')}`)], ...sections };
  const parts = Object.entries(all).map(
    ([heading, lines]) => `.SH "${heading}"\n${lines.join('\n').replace(/^\.PP\n/, '')}`,
  );
  // Hyphenation would split flags and paths.
  return `${[title, '.nh', '.ad l', ...parts].join('\n')}\n`;
}

function formatFlag({ name, short, placeholder, description, default: value }: Flag): string {
  const spellings = short === undefined ? `--${name}` : `--${name}, -${short}`;
  return item(
    placeholder === undefined ? spellings : `${spellings} ${placeholder}`,
    value === undefined ? description : `${description} Default: ${value}.`,
  );
}

function formatCommandPage(command: ListedCommand, date: string): string {
  return formatPage(`lvs-operator-${command.name}`, command.summary, date, {
    SYNOPSIS: [paragraph(`lvs-operator ${command.usage}`)],
    DESCRIPTION: command.description
      .trim()
      .split('\n\n')
      .map((text) => (text.startsWith(' ') ? formatBlock(text) : paragraph(text))),
    OPTIONS: [...command.flags.map(formatFlag), item('--help', 'Show the help.')],
    EXAMPLES: [verbatim(command.examples.map((line) => `lvs-operator ${line}`).join('\n'))],
    'SEE ALSO': ['.BR lvs\\-operator (1)'],
  });
}

type Groups = Readonly<Record<string, readonly ListedCommand[]>>;

function formatOverviewPage(groups: Groups, date: string): string {
  return formatPage('lvs-operator', 'IPVS load balancing for Kubernetes and single hosts', date, {
    SYNOPSIS: [verbatim('lvs-operator COMMAND [FLAGS]\nkubectl lvs COMMAND [FLAGS]')],
    DESCRIPTION: [
      paragraph(`A director reads virtual services from YAML files or from a Kubernetes cluster, programs IPVS,
        checks the real servers, and fails over to another director. To set up a first service on this host, run
        "lvs-operator init". Each command has a page of its own, such as lvs-operator-init(1).`),
    ],
    COMMANDS: Object.entries(groups).flatMap(([heading, commands]) => [
      `.SS "${escapeText(heading)}"`,
      ...commands.map(({ name, summary }) => item(name, summary)),
    ]),
    'EXIT STATUS': [paragraph('0 for success, 1 for a failure, and 2 for an invalid command line.')],
    FILES: [
      item('/etc/lvs-operator/manifests', 'The services. Changes take effect without a restart.'),
      item('/etc/lvs-operator/director.yaml', 'The settings of this host, such as failover.'),
      item('/etc/default/lvs-operator', 'Further flags for the systemd units.'),
      item('/var/lib/lvs-operator', 'The state of the director and of the L7 switch.'),
      item(`${documentFolder}/docs/README.md`, 'The index of the manual.'),
      item(`${documentFolder}/examples`, 'Commented manifests.'),
    ],
    'SEE ALSO': ['.BR ipvsadm (8),', '.BR keepalived (8),', '.BR haproxy (1)'],
  });
}

/**
 * @param seconds the date of the pages, since 1970
 * @returns the pages of section 1 by name
 */
export function formatManualPages(groups: Groups, seconds: number): Map<string, string> {
  const date = new Date(seconds * 1000).toISOString().slice(0, 10);
  const pages = new Map([['lvs-operator', formatOverviewPage(groups, date)]]);
  for (const command of Object.values(groups).flat())
    pages.set(`lvs-operator-${command.name}`, formatCommandPage(command, date));
  return pages;
}
