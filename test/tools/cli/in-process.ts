/** Runs command lines inside the test's process, over memory: streams, files, stores. */
import { Readable, Writable } from 'node:stream';
import { Themis } from '../../../src/api/database/index.ts';
import type { UnfinishedTransactions } from '../../../src/protocols/transaction/index.ts';
import { MiB, ThemisError } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../src/runtime/config/index.ts';
import {
  type Clock,
  nodeClock,
  nodeTimers,
  seededRandom,
  type Timers,
} from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.ts';
import { openStoreOn } from '../../../src/store/core/plain/open-store.ts';
import { commands } from '../../../src/tools/cli/commands.ts';
import type { CliCommand, CliEnvironment } from '../../../src/tools/cli/common/command.ts';
import type { ExitCode } from '../../../src/tools/cli/common/exit-codes.ts';
import { runProgram } from '../../../src/tools/cli/program.ts';
import { MemoryFileSystem, MemoryStores } from '../../doubles/index.ts';
import { program } from './spawn-cli.ts';

/** Collects what is written; `tty` makes it look like a terminal of so many columns. */
export class Capture extends Writable {
  readonly isTTY: boolean;
  readonly columns: number;
  readonly #chunks: Buffer[] = [];

  constructor(tty: number | null = null) {
    super();
    this.isTTY = tty !== null;
    this.columns = tty ?? 0;
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: () => void): void {
    this.#chunks.push(Buffer.from(chunk));
    done();
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  get text(): string {
    return this.bytes.toString('utf8');
  }
}

export interface Outcome {
  readonly exit: ExitCode;
  readonly out: string;
  readonly outBytes: Buffer;
  readonly err: string;
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: readonly string[];
  readonly tty?: number;
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly commands?: readonly CliCommand[];
  readonly signal?: AbortSignal;
  readonly startNode?: CliEnvironment['startNode'];
  readonly onOpen?: (store: Themis) => void;
}

async function noNode(): Promise<never> {
  throw new ThemisError('THEMIS_FOLDER_INVALID', 'this machine runs no nodes');
}

/**
 * A machine in memory that outlives single command lines. They are started in `/work`; `d` is the
 * store of most tests. The engine is the real one, on its memory backend.
 */
export class Machine {
  readonly files = new MemoryFileSystem();
  /** Stores that commands opened; all of them must be closed at the end of a command. */
  readonly opened: Themis[] = [];
  readonly #stores = new MemoryStores();
  /** Those of a cluster, for commands that ask for them. */
  transactions: UnfinishedTransactions | null = null;

  constructor() {
    this.files.makeDirectory('/work');
  }

  write(path: string, content: string | Uint8Array): void {
    const bytes = Buffer.from(content as string);
    const handle = this.files.open(path, { access: 'read-write', create: true });
    handle.write(bytes, 0, bytes.length, 0);
    handle.close();
  }

  /** Uses the store `d` as an application would. */
  async use<T>(use: (store: Themis) => Promise<T>, options: ThemisOptions = {}): Promise<T> {
    const store = await this.#open('/work/d', options);
    try {
      return await use(store);
    } finally {
      await store.close();
    }
  }

  async run(words: readonly string[], options: RunOptions = {}): Promise<Outcome> {
    const stdout = new Capture(options.tty ?? null);
    const stderr = new Capture(options.tty ?? null);
    const env = options.env ?? {};
    const chunks = (options.stdin ?? []).map((text) => Buffer.from(text));
    const exit = await runProgram({
      words,
      commands: options.commands ?? commands,
      version: '1.2.3',
      signal: options.signal ?? new AbortController().signal,
      streams: { stdout, stderr, env },
      environment: {
        clock: options.clock ?? nodeClock(),
        timers: options.timers ?? nodeTimers(),
        fileSystem: this.files,
        stdin: (async function* () {
          yield* chunks;
        })(),
        hasInput: () => options.stdin !== undefined,
        env,
        openStore: async (folder, engine) => {
          const store = await this.#open(folder, engine);
          this.opened.push(store);
          options.onOpen?.(store);
          return store;
        },
        connectStore: async (endpoints) => {
          throw new RangeError(`connected to ${endpoints}`);
        },
        attachStore: async () => 'silent',
        startNode: options.startNode ?? noNode,
        exitWithin: () => undefined,
        exitOnSignal: () => undefined,
        workingFolder: '/work',
        temporaryFolder: '/work',
        self: [process.execPath, program],
      },
    });
    return { exit, out: stdout.text, outBytes: stdout.bytes, err: stderr.text };
  }

  async #open(folder: string, options: ThemisOptions): Promise<Themis> {
    const { transactions } = this;
    const store = new Themis(folder, { segmentBytes: 1 * MiB, ...options }, async (validated) => {
      const backend = createMemoryBackend({
        fileSystem: this.files,
        stores: this.#stores,
        clock: nodeClock(),
        timers: nodeTimers(),
        random: seededRandom(this.opened.length),
        kernel,
        volumeBytes: 1 * MiB,
      });
      const opened = await openStoreOn(backend, { ...validated, ringBytes: 1 * MiB });
      return transactions === null ? opened : Object.assign(opened, { unfinished: transactions });
    });
    await store.open().catch((error: Error) => {
      throw error.cause;
    });
    return store;
  }
}

const kernel = loadKernel({ force: undefined });

/** A store with a small value and one on three devices, any one of which may be lost. */
export async function machineWithLarge(): Promise<Machine> {
  const machine = new Machine();
  await machine.use(
    async (store) => {
      await store.put('small', 'value');
      await store.putStream('video', Readable.from([largeValue]));
    },
    { redundancy: '2+1', devices: ['/work/1', '/work/2', '/work/3'] },
  );
  return machine;
}

export const largeValue = Buffer.alloc(100_000, 'large ');
