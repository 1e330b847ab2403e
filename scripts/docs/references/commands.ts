/** Generates docs/commands.md. The flags come from the printed help, so the page shows the same spellings. */
import type { SubcommandSpec } from '../../../src/cli/arguments/command.js';
import { CLUSTER_OPTIONS } from '../../../src/cli/connection/options.js';
import { COMMANDS } from '../../../src/cli/program.js';
import { run } from '../../../test/cli/kit.js';
import { draftPage } from './page.js';
import { asCode, asProse, asSentence, markdownTable } from '../../../test/support/markdown.js';
import type { Draft } from '../../../test/suites/records/record.js';

interface Flag {
  /** For example `--ttl`. */
  readonly name: string;
  /** For example `--ttl <DURATION>`. */
  readonly term: string;
  readonly about: string;
}

interface Help {
  readonly usage: string;
  readonly flags: readonly Flag[];
  readonly exitCodes: string;
}

/** A flag's line in the help, and the further indented lines that continue it. */
const FLAG = /^ {2}((?:-\w, )?(--[\w-]+)(?: <.+?>)?) {2,}(.+(?:\n {3,}.+)*)/gm;

/** The exit codes that most commands share, in the words of their help. */
const COMMON_EXIT_CODES = ['0 success', '2 usage error', '3 the cluster was unreachable or returned an error'];

async function helpOf(command: string): Promise<Help> {
  const { out } = await run(`${command} --help`);
  const flags = [...out.matchAll(FLAG)].map(([, term = '', name = '', about = '']) => ({
    name,
    term,
    about: asSentence(about),
  }));
  if (flags.length !== (out.match(/^ {2}--?\w/gm)?.length ?? 0))
    throw new Error(`The pattern FLAG misses a flag in the help of ${command}.`);
  return {
    usage: `\`\`\`text\n${/^Usage: (.+)/.exec(out)?.[1] ?? ''}\n\`\`\``,
    flags: flags.filter(({ name }) => name !== '--help'),
    exitCodes: /^Exit codes:(.+)/ms.exec(out)?.[1] ?? '',
  };
}

const namesOf = (flags: readonly Flag[]): string => flags.map(({ name }) => asCode(name)).join(', ');

const isAmong = (flags: readonly Flag[], { term, about }: Flag): boolean =>
  flags.some((flag) => flag.term === term && flag.about === about);

function flagTable(flags: readonly Flag[]): string {
  if (flags.length === 0) return '';
  return markdownTable([['Flag', 'Meaning'], ...flags.map(({ term, about }) => [asCode(term), about])]);
}

/** Joins the lines of each paragraph. An indented block is an example or a table, and keeps its layout. */
function notesOf(notes: string): string[] {
  const blocks = notes.match(/(?:^ .*\n?)+|(?:^\S.*\n?)+/gm) ?? [];
  return blocks.map((block) => (block.startsWith(' ') ? `\`\`\`text\n${block.trimEnd()}\n\`\`\`` : asProse(block)));
}

/** Says which of the common flags are among `flags`, or returns '' if none is. */
function commonFlagsIn(flags: readonly Flag[], common: readonly Flag[]): string {
  const isTaken = ({ name }: Flag): boolean => flags.some((flag) => flag.name === name);
  const taken = common.filter(isTaken);
  const others = common.filter((flag) => !isTaken(flag));
  if (taken.length === 0) return '';
  if (taken.length <= others.length) return `[Common flags](#common-flags): ${namesOf(taken)}.`;
  return `[Common flags](#common-flags): all${others.length === 0 ? '' : ` except ${namesOf(others)}`}.`;
}

const exitCodeItems = (codes: readonly string[]): string =>
  codes.map((code) => `- ${code.replace(/^(\d+(?:\+N)?) /, '`$1`: ')}`).join('\n');

/** The first sentence of `text` lists the codes. Any further sentences concern all of them. */
function exitCodeList(text: string): string {
  const [sentence = '', ...remarks] = asProse(text).split(/(?<=\.) (?=[A-Z])/);
  const codes = sentence.replace(/\.$/, '').split(/; (?=\d)/);
  const common = codes.filter((code) => COMMON_EXIT_CODES.includes(code));
  // A reference to a single code would be no shorter than the code's meaning.
  if (common.length < 2) return ['Exit codes:', exitCodeItems(codes), remarks.join(' ')].join('\n\n');
  const own = codes.filter((code) => !common.includes(code));
  const numbers = common.map((code) => asCode(code.slice(0, code.indexOf(' '))));
  return [
    `[Common exit codes](#common-exit-codes): ${numbers.join(', ')}.`,
    own.length === 0 ? '' : 'Further exit codes:',
    exitCodeItems(own),
    remarks.join(' '),
  ].join('\n\n');
}

async function subcommandSection(command: string, spec: SubcommandSpec, common: readonly Flag[]): Promise<string> {
  const { name, about, takes } = spec;
  const { usage, flags } = await helpOf(`${command} ${name}`);
  const listed = takes === undefined ? [] : flags;
  const own = listed.filter((flag) => !common.some((other) => other.name === flag.name));
  const ownFlags = own.length === 0 ? '' : `Flags: ${namesOf(own)}. `;
  return [`#### ${command} ${name}`, asSentence(about), usage, ownFlags + commonFlagsIn(listed, common)].join('\n\n');
}

async function commandSection(command: (typeof COMMANDS)[number], common: readonly Flag[]): Promise<string> {
  const { notes = '', subcommands = [] } = (await command.load()).spec;
  const { usage, flags, exitCodes } = await helpOf(command.name);
  const shared = flags.filter((flag) => isAmong(common, flag));
  // `config` repeats the flag of every setting.
  const ofStart = command.name === 'config' ? (await helpOf('start')).flags : [];
  const inherited = ofStart.every((flag) => isAmong(flags, flag)) ? ofStart : [];
  return [
    `### ${command.name}`,
    asSentence(command.about),
    usage,
    ...notesOf(notes),
    flagTable(flags.filter((flag) => !isAmong([...shared, ...inherited], flag))),
    inherited.length === 0 ? '' : 'The command accepts every flag of [`start`](#start).',
    commonFlagsIn(flags, common),
    exitCodeList(exitCodes),
    ...(await Promise.all(subcommands.map((subcommand) => subcommandSection(command.name, subcommand, common)))),
  ].join('\n\n');
}

export async function draftCommands(): Promise<Draft> {
  const commonNames = CLUSTER_OPTIONS.flatMap(({ flag }) => [`--${flag}`, `--${flag.replace(/-ms$/, '')}`]);
  const common = (await helpOf('get')).flags.filter(({ name }) => commonNames.includes(name));
  const sections: string[] = [];
  for (const [at, command] of COMMANDS.entries()) {
    if (command.task !== COMMANDS[at - 1]?.task) sections.push(`## ${command.task}`);
    sections.push(await commandSection(command, common));
  }
  const commands = sections.join('\n\n').replace(/`docs\/([\w/-]+\.md)`/g, '[$&]($1)');
  return draftPage('docs/commands.md', {
    'common flags': flagTable(common),
    'common exit codes': exitCodeItems(COMMON_EXIT_CODES),
    commands,
  });
}
