/** The declaration of a command, and the context that it runs in. */

import { isAbsolute, join } from 'node:path';
import type { ConnectOptions } from '../../../api/client/index.ts';
import type { Themis, Unattached } from '../../../api/database/index.ts';
import type { NodeOptions, RunningNode } from '../../../cluster/member/index.ts';
import { refuseSecretAsPath } from '../../../runtime/base/index.ts';
import type { ThemisOptions } from '../../../runtime/config/index.ts';
import type { FileSystem, Timing } from '../../../runtime/io/index.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ExitCode } from './exit-codes.ts';
import type { Flag } from './flag.ts';
import type { Settings } from './settings.ts';

export interface CliArgument {
  readonly name: string;
  readonly description: string;
  readonly isOptional?: boolean;
  /** The only words allowed, if there are any. */
  readonly choices?: readonly string[];
}

export interface CliExample {
  readonly line: string;
  readonly what: string;
}

/**
 * A command as data. Nothing of its implementation is loaded before it runs, so that `--help`
 * starts no engine.
 */
export interface CliCommand {
  /** The words that invoke it: `['get']`, or noun and verb, `['object', 'put']`. */
  readonly path: readonly string[];
  /** One line for the list of commands. */
  readonly summary: string;
  /** One paragraph on the command's effect and purpose. */
  readonly about: string;
  readonly arguments: readonly CliArgument[];
  readonly flags: readonly Flag[];
  readonly examples: readonly CliExample[];
  /** Its possible exit codes, besides 130. */
  readonly exits: readonly ExitCode[];
  /** Hidden from help: for internal use by the command line. */
  readonly isHidden?: boolean;
  /**
   * The command concerns the node in `--dir`: the settings of its last start apply, and an unknown
   * THEMIS_ variable is refused.
   */
  readonly isOfNode?: boolean;
  load(): Promise<CliAction>;
}

/** The result of a command, which the program prints. */
export interface Answer {
  /** For programs: JSON, over several lines unless `isLine`. */
  readonly value: unknown;
  readonly isLine?: boolean;
  /** For people; a line feed follows if it has none. Null for nothing. */
  readonly text: string | null;
  /** Default: 0. */
  readonly exitCode?: ExitCode;
}

/** A command that returns neither an answer nor a code exits with code 0. */
export type CliAction = (
  context: CliContext,
) => Promise<Answer | ExitCode | undefined> | Promise<void>;

export interface CliContext {
  /** Positional arguments, in the order of `arguments`; omitted optional ones are absent. */
  readonly words: readonly string[];
  readonly command: CliCommand;
  readonly settings: Settings;
  readonly isJson: boolean;
  readonly terminal: Terminal;
  /** Fires on Ctrl-C: unwind, clean up, throw THEMIS_ABORTED. */
  readonly signal: AbortSignal;
  readonly environment: CliEnvironment;
}

/** Everything outside the process that a command may touch. */
export interface CliEnvironment extends Timing {
  readonly fileSystem: FileSystem;
  readonly stdin: AsyncIterable<Uint8Array> & { destroy?(): unknown };
  /** False if stdin is a terminal or the null device. */
  readonly hasInput: () => boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly openStore: (folder: string, options: ThemisOptions) => Promise<Themis>;
  readonly connectStore: (
    endpoints: string | readonly string[],
    options: ConnectOptions,
  ) => Promise<Themis>;
  /** For a store that another process has open. */
  readonly attachStore: (folder: string, sublevel?: string) => Promise<Themis | Unattached>;
  readonly startNode: (options: NodeOptions) => Promise<RunningNode>;
  /**
   * Forces the process to exit after this delay, if it has not exited by then.
   * Default code: that of the command, or a failure if it has not ended.
   */
  readonly exitWithin: (delayMs: number, exitCode?: ExitCode) => void;
  /** For blocking work: a signal exits the process instead of aborting the command. */
  readonly exitOnSignal: () => void;
  readonly workingFolder: string;
  readonly temporaryFolder: string;
  /** The executable and leading arguments that start this command line in a child process. */
  readonly self: readonly [program: string, ...words: string[]];
}

/** Resolves a path relative to the command's working directory. */
export function absolute(context: CliContext, path: string): string {
  refuseSecretAsPath(path);
  return isAbsolute(path) ? path : join(context.environment.workingFolder, path);
}
