/**
 * The pages of `--help`, each at most 80 columns wide: of the program, a noun, a command, and one
 * for the engine's options, which every command that opens a store takes.
 */
import type { CliArgument, CliCommand } from './common/command.ts';
import { engineFlags } from './common/engine-flags.ts';
import { exitCodeMeanings, exitCodes } from './common/exit-codes.ts';
import {
  environmentName,
  type Flag,
  flagDescription,
  flagName,
  flagSyntax,
} from './common/flag.ts';
import { globalFlags } from './common/global-flags.ts';
import { type Pair, renderPairs } from './text/table.ts';
import { wrap } from './text/text-width.ts';

const pageWidth = 80;
const enginePage = 'themis help engine';

/** Purpose, examples and the command's own flags come first. */
export function commandHelp(command: CliCommand): string {
  const { path, summary, about, arguments: words, examples, exits } = command;
  const flags = command.flags.filter((flag) => !engineFlags.includes(flag));
  const engine = command.flags.filter((flag) => engineFlags.includes(flag));
  const example = flags[0] ?? globalFlags[0];
  return page(`themis ${[...path, ...words.map(argumentText), '[flags]'].join(' ')}`, [
    paragraph(`${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`),
    section(
      'Examples',
      examples.map(({ line, what }) => [line, what]),
    ),
    section(
      'Arguments',
      words.map((word) => [argumentText(word), word.description]),
    ),
    section('Flags', flags.map(flagPair)),
    section('Flags of every command', globalFlags.map(flagPair)),
    paragraph(about),
    engine.length === 0 ? '' : paragraph(engineSentence(engine)),
    example === undefined ? '' : paragraph(settingsSentence(example)),
    exitCodesText([...exits, exitCodes.interrupted]),
  ]);
}

function engineSentence(taken: readonly Flag[]): string {
  const which = taken.length < engineFlags.length ? `${taken.map(flagName).join(', ')} of ` : '';
  return `It also takes ${which}the engine's options: see ${enginePage}.`;
}

/** The verbs of a noun, such as `themis object`. */
export function groupHelp(noun: string, commands: readonly CliCommand[]): string {
  const verbs = commands.filter(({ path }) => path[0] === noun);
  const name = `themis ${noun}`;
  return page(`${name} <command>`, [
    section('Commands', verbs.filter(isShown).map(commandPair)),
    paragraph(`${name} <command> --help shows the flags and examples of one command.`),
  ]);
}

export function engineHelp(): string {
  return page('The options of the engine', [
    paragraph(
      'Every command that opens a store takes them. A store remembers its devices and its ' +
        'redundancy; the others hold for one run.',
    ),
    section('Flags', engineFlags.map(flagPair)),
    ...engineFlags.slice(0, 1).map((flag) => paragraph(settingsSentence(flag))),
  ]);
}

export function programHelp(commands: readonly CliCommand[]): string {
  return page('themis <command> [arguments] [flags]', [
    paragraph('A transactional key-value store with durable writes and checksummed reads.'),
    section('First steps', [
      ['themis put greeting hello --dir ./data', 'store something'],
      ['themis get greeting --dir ./data', 'read it back'],
      ['themis demo', 'watch it crash, rot and heal'],
      ['themis bench', 'is it faster for my case?'],
    ]),
    section('Commands', [
      ...commands.filter(isShown).map(commandPair),
      ['help <command>', 'flags and examples of one command'],
      ['help engine', 'the options of the engine: durability, redundancy, memory'],
    ]),
    section('Flags of every command', [
      ...globalFlags.map(flagPair),
      ['-V, --version', 'print the version'],
    ]),
    ...globalFlags.slice(0, 1).map((flag) => paragraph(settingsSentence(flag))),
    exitCodesText(Object.values(exitCodes)),
  ]);
}

function page(title: string, parts: readonly string[]): string {
  return [`${title}\n`, ...parts.filter((part) => part !== '')].join('\n');
}

function paragraph(text: string): string {
  return `${wrap(text, pageWidth).join('\n')}\n`;
}

function section(title: string, pairs: readonly Pair[]): string {
  return pairs.length === 0 ? '' : `${title}:\n${renderPairs(pairs, pageWidth, '  ')}`;
}

function isShown({ isHidden }: CliCommand): boolean {
  return isHidden !== true;
}

function commandPair({ path, arguments: words, summary }: CliCommand): Pair {
  return [[...path, ...words.map(argumentText)].join(' '), summary];
}

function argumentText({ name, isOptional }: CliArgument): string {
  return isOptional ? `[${name}]` : `<${name}>`;
}

function flagPair(flag: Flag): Pair {
  return [flagSyntax(flag), flagDescription(flag)];
}

function settingsSentence(flag: Flag): string {
  const names = `${flagName(flag)} = ${environmentName(flag)} = "${flag.key}"`;
  return (
    `Every flag is also an environment variable and a key of the JSON file given by --config: ` +
    `${names}. Flags win over the environment, the environment over the file.`
  );
}

function exitCodesText(codes: readonly (keyof typeof exitCodeMeanings)[]): string {
  return section(
    'Exit codes',
    codes.map((code) => [String(code).padStart(3), exitCodeMeanings[code]]),
  );
}
