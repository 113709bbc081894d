#!/usr/bin/env node
/**
 * The `themis` program: connects the command line to this process.
 *
 * Invariants: results go to stdout and nothing else does; every failure has an exit code and one
 * line on stderr; whatever a command opens or starts, it closes or ends, Ctrl-C included.
 *
 * Nothing imports this file.
 */
import { tmpdir } from 'node:os';
import { isatty } from 'node:tty';
import { fileURLToPath } from 'node:url';
import { harmless, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { memoryBytes } from '../../runtime/config/index.ts';
import {
  isNullDevice,
  keepProcessAlive,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  packageVersion,
} from '../../runtime/io/index.ts';
import { commands } from './commands.ts';
import type { CliEnvironment } from './common/command.ts';
import { exitCodes } from './common/exit-codes.ts';
import { failureLine } from './failure.ts';
import { runProgram } from './program.ts';
import { tolerateBrokenPipe } from './text/terminal.ts';

const fileSystem = nodeFileSystem();
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let isNodeRunning = false;

/**
 * `process.exit` joins all threads, and a hung disk holds one for ever. So a node that has not
 * stopped ends by the signal. The first process of a container cannot signal itself, and exits.
 */
function exitNow(exitCode: typeof process.exitCode, signal: NodeJS.Signals): never {
  if (isNodeRunning) {
    environment.exitOnSignal();
    process.kill(process.pid, signal);
  }
  process.exit(exitCode);
}

async function tuneHeap(): Promise<void> {
  const { heapFlags } = await import('./node/heap-flags.ts');
  const { setFlagsFromString } = await import('node:v8');
  const { channel } = await import('node:diagnostics_channel');
  // Saves the code cache while it still matches the flags of the next start.
  channel('themis:warm').publish(null);
  for (const flag of heapFlags(process.execArgv, memoryBytes)) setFlagsFromString(flag);
}

const environment: CliEnvironment = {
  clock: nodeClock(),
  timers: nodeTimers(),
  fileSystem,
  // Read at its first use: a command that needs no input must not touch a closed stdin.
  get stdin() {
    return process.stdin;
  },
  hasInput: () => !isatty(0) && !isNullDevice(0),
  env: process.env,
  openStore: async (folder, options) => {
    (await import('../../network/session/questions/command-callers.ts')).declareCommand();
    return (await import('./open-folder.ts')).openForCommand(folder, options);
  },
  startNode: async (options) => {
    const node = await (await import('../../api/server/start-node.ts')).startNode(options);
    isNodeRunning = true;
    void node.whenStopped().then(() => {
      isNodeRunning = false;
    });
    // Not earlier: under other flags, V8 rejects the cached code that speeds up the start.
    node.whenReady().then(tuneHeap).catch(harmless('a node also works with the default flags'));
    return node;
  },
  exitWithin(delayMs, exitCode) {
    environment.timers.after(delayMs, () => {
      exitNow(exitCode ?? process.exitCode ?? exitCodes.failure, 'SIGKILL');
    });
  },
  connectStore: async (endpoints, options) => {
    const { connectWithin } = await import('../../api/client/connect.ts');
    // A command reports a wrong address at once.
    return connectWithin<string, string>(endpoints, options, 0);
  },
  attachStore: async (folder, sublevel) =>
    (await import('../../api/database/attach.ts')).attach(folder, sublevel),
  exitOnSignal() {
    for (const name of signals) process.removeAllListeners(name);
  },
  workingFolder: process.cwd(),
  temporaryFolder: tmpdir(),
  self: [process.execPath, ...process.execArgv, fileURLToPath(import.meta.url)],
};

/** A second signal exits the process at once. */
function interruptible(): AbortSignal {
  const controller = new AbortController();
  for (const name of signals) {
    process.on(name, () => {
      if (controller.signal.aborted) exitNow(exitCodes.interrupted, name);
      controller.abort();
    });
  }
  return controller.signal;
}

let isOutputBroken = false;
for (const stream of [process.stdout, process.stderr]) {
  tolerateBrokenPipe(stream, (error) => {
    // Each further write fails again, this report included if stderr is broken.
    if (isOutputBroken) return;
    isOutputBroken = true;
    const message = `The output cannot be written: ${messageOf(error)}`;
    process.stderr.write(failureLine(new ThemisError('THEMIS_IO', message)));
    process.exitCode = exitCodes.failure;
  });
}

async function main(): Promise<void> {
  // Timers and idle stores do not keep the process alive, yet a command may be waiting on them.
  using _alive = keepProcessAlive();
  const exitCode = await runProgram({
    words: process.argv.slice(2),
    commands,
    environment,
    streams: { stdout: process.stdout, stderr: process.stderr, env: process.env },
    signal: interruptible(),
    version: packageVersion(),
  });
  process.exitCode ??= exitCode;
  if (process.exitCode === exitCodes.ok) process.exitCode = exitCode;
}

void main();
