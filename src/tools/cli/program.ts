/**
 * The command line from end to end: words in, exit code out.
 *
 *   words -> commander (syntax) -> settings (file < environment < flags) -> command -> exit code
 *
 * Nothing here ends the process or throws: every way to fail becomes a line on stderr and a code.
 *
 * To add a command, declare it (define-command.ts) in the `commands.ts` of a folder, as
 * device/commands.ts does, and add it to the list in ./commands.ts. Parsing, `--help`, `-o json`,
 * settings from file and environment, suggestions and Ctrl-C follow from that; this file does not
 * change. The command returns an exit code or throws: exit-codes.ts maps errors to codes.
 */
import { resolve } from 'node:path';
import { CommanderError, Option, Command as Parser } from 'commander';
import { usageError } from '../../runtime/base/index.ts';
import type { CliCommand, CliEnvironment } from './common/command.ts';
import { type ExitCode, exitCodeOf, exitCodes } from './common/exit-codes.ts';
import { environmentName, type Flag, flagName, flagSyntax } from './common/flag.ts';
import { configFlag, globalFlags } from './common/global-flags.ts';
import {
  readSettingsFile,
  refuseVariables,
  resolveSettings,
  type Settings,
} from './common/settings.ts';
import { didYouMean } from './common/suggestion.ts';
import { failureJson, failureLine, failureStack } from './failure.ts';
import { commandHelp, engineHelp, groupHelp, programHelp } from './help.ts';
import { checkWords } from './input-text.ts';
import { lastSettings } from './node/last-settings.ts';
import { escapedText } from './text/escapes.ts';
import { createTerminal, PipeClosed, type TerminalStreams } from './text/terminal.ts';
import { checkTopic, usageMessage } from './usage.ts';

export interface ProgramInput {
  readonly words: readonly string[];
  readonly commands: readonly CliCommand[];
  readonly environment: CliEnvironment;
  readonly streams: TerminalStreams;
  readonly signal: AbortSignal;
  readonly version: string;
}

/** The parsed command line: the command, its arguments, and the flags that were given. */
interface Invocation {
  readonly command: CliCommand;
  readonly words: readonly string[];
  readonly flags: Readonly<Record<string, unknown>>;
}

/** Runs one command line. */
export async function runProgram(input: ProgramInput): Promise<ExitCode> {
  if (input.words.length === 0) {
    input.streams.stderr.write(programHelp(input.commands));
    return exitCodes.usage;
  }
  let call: Invocation | null = null;
  let settings: Settings | null = null;
  try {
    checkWords(input.words, input.environment.fileSystem);
    call = parse(input);
    if (call === null) return exitCodes.ok;
    settings = settingsOf(input, call);
    return await runCall(input, call, settings);
  } catch (error) {
    if (error instanceof PipeClosed) return exitCodes.ok;
    const exitCode = exitCodeOf(error);
    const { stderr } = input.streams;
    const isJson = settings === null ? wantsJson(input, call) : isJsonIn(settings);
    stderr.write(escapedText(isJson ? failureJson(error, exitCode) : failureLine(error)));
    const isDebug = settings === null ? wantsDebug(input, call) : settings.isOn('debug');
    if (isDebug) stderr.write(escapedText(failureStack(error)));
    return exitCode;
  }
}

function isJsonIn(settings: Settings): boolean {
  const isLog = settings.text('log') === 'json';
  return isLog || settings.isOn('json') || settings.text('output') === 'json';
}

async function runCall(
  input: ProgramInput,
  call: Invocation,
  settings: Settings,
): Promise<ExitCode> {
  const { environment, streams } = input;
  const run = await call.command.load();
  const isJson = isJsonIn(settings);
  const terminal = createTerminal(streams, !settings.isOn('noColor'));
  const { words, command } = call;
  const { signal } = input;
  const end = await run({ words, command, settings, isJson, terminal, signal, environment });
  if (typeof end !== 'object') return end ?? exitCodes.ok;
  const { value, isLine = false, exitCode = exitCodes.ok } = end;
  const text = isJson ? JSON.stringify(value, null, isLine ? 0 : 2) : end.text;
  if (text !== null) await terminal.write(text.endsWith('\n') ? text : `${text}\n`);
  return exitCode;
}

function settingsOf(input: ProgramInput, { command, flags: given }: Invocation): Settings {
  const { env, fileSystem, workingFolder } = input.environment;
  const fromFlag = given['config'];
  const path = typeof fromFlag === 'string' ? fromFlag : env[environmentName(configFlag)];
  const hasFile = path !== undefined && path !== '';
  const files = hasFile ? [readSettingsFile(fileSystem, path)] : [];
  const flags = [...globalFlags, ...command.flags];
  const known = allFlags(input.commands);
  const settings = resolveSettings(flags, known, { flags: given, env, files });
  if (command.isOfNode !== true) return settings;
  refuseVariables([...known, configFlag], env);
  const directory = settings.text('dir') ?? '';
  const last = lastSettings(fileSystem, resolve(workingFolder, directory), settings);
  if (directory === '' || last === null) return settings;
  return resolveSettings(flags, known, { flags: given, env, files: [last, ...files] });
}

function allFlags(commands: readonly CliCommand[]): Flag[] {
  const own = commands.filter((one) => one.isHidden !== true).flatMap((one) => one.flags);
  return [...globalFlags.filter((flag) => flag !== configFlag), ...own];
}

/** Before the settings are resolved, only flags and environment select the error format. */
function wantsJson(input: ProgramInput, call: Invocation | null): boolean {
  const words = input.words.slice(0, [...input.words, '--'].indexOf('--'));
  const alias = input.environment.env['THEMIS_JSON'] ?? '';
  if (words.includes('--json') || alias === '1' || alias === 'true') return true;
  const at = words.findLastIndex((word) => word === '-o' || word === '--output');
  const joined = words.some((word) => word === '--output=json' || word === '-ojson');
  const given = call === null ? words[at + 1] : call.flags['output'];
  if (at !== -1 || call?.flags['output'] !== undefined) return given === 'json';
  return joined || input.environment.env['THEMIS_OUTPUT'] === 'json';
}

function wantsDebug(input: ProgramInput, call: Invocation | null): boolean {
  const variable = input.environment.env['THEMIS_DEBUG'];
  if (call?.flags['debug'] === true || variable === '1' || variable === 'true') return true;
  return call === null && input.words.includes('--debug');
}

/** Null when help or the version was printed instead. Throws THEMIS_USAGE. */
function parse(input: ProgramInput): Invocation | null {
  let call: Invocation | null = null;
  const program = buildParser(input, (found) => {
    call = found;
  });
  try {
    program.parse(wordsOf(input), { from: 'user' });
    return call;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return null;
    throw usageError(usageMessage(error, wordsOf(input), input.commands));
  }
}

/** `help object put` is `object put --help`. */
function wordsOf({ words, commands }: ProgramInput): string[] {
  const [first, ...topic] = words;
  if (first !== 'help' || topic.length === 0) return [...words];
  checkTopic(topic, commands);
  return [...topic, '--help'];
}

function buildParser(input: ProgramInput, onCall: (call: Invocation) => void): Parser {
  const program = prepared(new Parser('themis'), input, () => programHelp(input.commands))
    .version(input.version, '-V, --version')
    .helpCommand('help [command]');
  addFlags(program, globalFlags, input.words);
  const engine = prepared(new Parser('engine'), input, engineHelp).action(() => engine.help());
  program.addCommand(engine, { hidden: true });
  for (const command of input.commands) {
    const [first = '', verb] = command.path;
    const parent = verb === undefined ? program : parserOfNoun(program, first, input);
    const name = verb ?? first;
    const parser = prepared(new Parser(name), input, () => commandHelp(command));
    for (const { name: word, isOptional } of command.arguments) {
      parser.argument(isOptional ? `[${word}]` : `<${word}>`);
    }
    // The flags of all commands together would take a tenth of the start.
    if (input.words.includes(name)) {
      addFlags(parser, [...command.flags, ...globalFlags], input.words);
    }
    parser.action(() => onCall(callOf(command, parser, program)));
    parent.addCommand(parser, { hidden: command.isHidden === true });
  }
  return program;
}

/** Created for the first verb, unless the noun is a command too, as `node` in `node drain`. */
function parserOfNoun(program: Parser, noun: string, input: ProgramInput): Parser {
  const known = program.commands.find((one) => one.name() === noun);
  if (known !== undefined) return known;
  const parser = prepared(new Parser(noun), input, () => groupHelp(noun, input.commands));
  program.addCommand(parser);
  return parser;
}

function prepared(parser: Parser, input: ProgramInput, formatHelp: () => string): Parser {
  return (
    parser
      .exitOverride()
      .showSuggestionAfterError(true)
      .allowExcessArguments(false)
      // Flags after a verb belong to the verb, even if its noun is a command with the same flags.
      .enablePositionalOptions()
      .configureHelp({ formatHelp })
      .configureOutput({
        writeOut: (text) => input.streams.stdout.write(text),
        // Commander throws the same text as an error, and main prints that once.
        writeErr: () => undefined,
      })
  );
}

function addFlags(parser: Parser, flags: readonly Flag[], words: readonly string[]): void {
  for (const flag of flags) {
    const option = new Option(flagSyntax(flag));
    // Commander would report `--no-color` as `color: false`, and not under the flag's key.
    option.negate = false;
    if (flag.kind !== 'switch') {
      option.argParser((value, before?: string) => {
        refuseFlagAsValue(flag, value, words);
        return flag.isRepeatable === true && before !== undefined ? `${before},${value}` : value;
      });
    }
    parser.addOption(option);
  }
}

/** Commander takes any word as a value, so `--dir $UNSET --json` would name a folder `--json`. */
function refuseFlagAsValue(flag: Flag, value: string, words: readonly string[]): void {
  const joined = `${flagName(flag)}=${value}`;
  if (!/^(--[a-z][a-z-]*(=.*)?|-o)$/.test(value) || words.includes(joined)) return;
  const advice = `Is a variable empty? If that is the value, write ${joined}`;
  throw usageError(`${flagName(flag)} needs a value, and is followed by ${value}. ${advice}`);
}

function callOf(command: CliCommand, parser: Parser, program: Parser): Invocation {
  const words = parser.args;
  for (const [i, argument] of command.arguments.entries()) {
    const word = words[i];
    if (word === undefined || argument.choices === undefined) continue;
    if (argument.choices.includes(word)) continue;
    throw usageError(
      `<${argument.name}> is one of ${argument.choices.join(', ')}, not "${word}"` +
        didYouMean(word, argument.choices),
    );
  }
  // A noun that is a command has parsed the flags between itself and its verb.
  const before = parser.parent?.opts() ?? {};
  const foreign = parser.parent?.options.find((one) => {
    return one.attributeName() in before && !parser.options.some((own) => own.long === one.long);
  });
  if (foreign) throw usageError(`${command.path.join(' ')} has no flag ${foreign.long}`);
  return { command, words, flags: { ...program.opts(), ...before, ...parser.opts() } };
}
