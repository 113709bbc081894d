/** Errors of a command line, with the command that was probably meant. */
import type { CommanderError } from 'commander';
import { usageError } from '../../runtime/base/index.ts';
import { nearestWord } from '../../runtime/config/index.ts';
import type { CliCommand } from './common/command.ts';

type CliPaths = readonly CliCommand['path'][];

/** Commands of Redis, Level, git and the shell, grouped with their equivalents here. */
const synonyms: readonly (readonly string[])[] = [
  ['get', 'cat', 'read', 'show'],
  ['put', 'set', 'write', 'add', 'insert', 'store'],
  ['delete', 'remove', 'del', 'rm', 'unset'],
  ['increment', 'incr', 'incrby', 'decr', 'decrby', 'decrement'],
  ['scan', 'list', 'ls', 'keys', 'find'],
  ['stat', 'status', 'info', 'stats', 'health'],
  ['doctor', 'check', 'fsck', 'verify'],
  ['bench', 'benchmark'],
  ['export', 'dump'],
  ['import', 'load'],
  ['--version', 'version'],
];

export function usageMessage(
  error: CommanderError,
  words: readonly string[],
  commands: readonly CliCommand[],
): string {
  const shown = commands.filter(({ isHidden }) => isHidden !== true).map(({ path }) => path);
  const group = words.find((word) => shown.some(([noun, verb]) => noun === word && verb)) ?? null;
  const unknown = /^error: unknown command '(.*)'/.exec(error.message)?.[1];
  if (unknown !== undefined) {
    const isOfGroup = group !== null && words.indexOf(group) < words.indexOf(unknown);
    return unknownCommand(unknown, isOfGroup ? group : null, shown);
  }
  if (error.code === 'commander.help') {
    const needed =
      group === null ? 'a command is needed' : `${group} needs ${verbsOf(group, shown)}`;
    return `${needed}; see themis ${group === null ? '' : `${group} `}--help`;
  }
  const text = error.message
    .replace(/^error: /, '')
    .trim()
    .replace(/\.$/, '');
  const place = group === 'cert' ? 'the folder is named by --certs' : 'the store is named by --dir';
  const extra = error.code === 'commander.excessArguments' ? `; ${place}` : '';
  return `${text}${extra}; see ${['themis', ...pathIn(words, shown), '--help'].join(' ')}`;
}

/** Refuses `help nosuch`, for which the parser would print the page of the program. */
export function checkTopic(topic: readonly string[], commands: readonly CliCommand[]): void {
  const paths = [['engine'], ['help'], ...commands.map(({ path }) => path)];
  const wrong = topic.findIndex((_, at) => !paths.some((path) => startsWith(path, topic, at + 1)));
  const unknown = topic[wrong];
  if (unknown === undefined || unknown.startsWith('-')) return;
  const group = wrong === 0 ? null : (topic[0] ?? null);
  throw usageError(unknownCommand(unknown, group, paths));
}

function startsWith(path: readonly string[], topic: readonly string[], length: number): boolean {
  return topic.slice(0, length).every((word, at) => path[at] === word);
}

/** The command that the arguments begin with; empty if they begin with a flag. */
function pathIn(words: readonly string[], shown: CliPaths): readonly string[] {
  const found = shown.filter((path) => startsWith(words, path, path.length));
  return found.reduce((longest, path) => (path.length > longest.length ? path : longest), []);
}

function verbsOf(group: string, shown: CliPaths): string {
  const verbs = shown.filter(([noun]) => noun === group).map(([, verb]) => verb);
  return `one of ${verbs.join(', ')}`;
}

/** Suggests a verb of the group if one is similar, and otherwise one of all commands. */
function unknownCommand(word: string, group: string | null, shown: CliPaths): string {
  const problem = `there is no command '${word}'`;
  const verbs = shown.flatMap(([noun = '', verb = '']) => (noun === group ? [verb] : []));
  const all = ['--version', 'help', ...shown.map(([first = '']) => first)];
  const alike = synonyms.filter((set) => set.includes(word)).flat();
  const verb = verbs.find((one) => alike.includes(one)) ?? nearestWord(word, verbs);
  if (verb !== null) return `${problem}. Did you mean themis ${group} ${verb}?`;
  const command = alike.find((one) => all.includes(one)) ?? nearestWord(word, all);
  if (command === null) return `${problem}; see themis --help`;
  return `${problem}. Did you mean themis ${command}?`;
}
