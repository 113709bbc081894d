/** Stores whose archive advances by steps of a test, and the states that an archive gives back. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { openAnyStore } from '../../../../src/api/database/open-any-store.ts';
import { codeOf, MiB, must } from '../../../../src/runtime/base/index.ts';
import { type ThemisOptions, validateOptions } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  type ObjectStore,
  systemRandom,
} from '../../../../src/runtime/io/index.ts';
import { BlobReference, pagesOf, userRange } from '../../../../src/storage/state/index.ts';
import type { RestoreChoice } from '../../../../src/store/backup/archive/archive-reader.ts';
import type { ArchiveOptions } from '../../../../src/store/backup/archive/archiver.ts';
import {
  Archiver,
  hasData,
  openArchive,
  type RestorePoint,
  readBranches,
  restorePointAt,
} from '../../../../src/store/backup/index.ts';
import type { PublicStore } from '../../../../src/store/contract/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

export const small = { segmentBytes: 1 * MiB, computeThreads: 1, redundancy: { copies: 2 } };
export const bytes = (text: string): Buffer => Buffer.from(text);

export function optionsFor(options: ThemisOptions): ThemisOptions {
  const own = options.replicas === undefined ? small : { computeThreads: 1, segmentBytes: 4 * MiB };
  return { ...own, ...options };
}

export async function inFolder(work: (at: (name: string) => string) => Promise<void>) {
  const root = temporaryFolder();
  const held = setInterval(() => undefined, 1_000);
  try {
    await work((name) => join(root, name));
  } finally {
    clearInterval(held);
    rmSync(root, { recursive: true, force: true });
  }
}

export function codeFrom(work: Promise<unknown>): Promise<string | undefined> {
  return work.then(() => 'ok', codeOf);
}

interface SteppedOptions extends ArchiveOptions {
  readonly objects?: ObjectStore;
  /** Starts the archiver as `open` does, and not as a node does. */
  readonly isEmbedded?: boolean;
}

/** A store and its archiver, whose clock advances a second with each step. */
export class Stepped {
  readonly store: PublicStore;
  readonly archiver: Archiver;
  readonly events = new EventLog(nodeClock());
  /** `holds`: the archiver's reasons to keep the process alive. */
  readonly time: { nowMs: number; wrongMs: number; tick: () => void; holds: Set<unknown> };

  private constructor(store: PublicStore, archiver: Archiver, time: Stepped['time']) {
    this.store = store;
    this.archiver = archiver;
    this.time = time;
  }

  static async open(
    folder: string,
    { objects, isEmbedded, ...archive }: SteppedOptions,
    options: ThemisOptions = {},
    nowMs = Date.now(),
    term: number | null = 0,
  ): Promise<Stepped> {
    const time = { nowMs, wrongMs: 0, tick: (): void => undefined, holds: new Set() };
    const every = (_: number, tick: () => void) => {
      time.tick = tick;
      return { cancel: () => undefined };
    };
    const archiver = await Archiver.of(folder, archive, {
      clock: { wallMs: () => time.nowMs + time.wrongMs, monotonicMs: () => time.nowMs },
      timers: { ...nodeTimers(), every },
      ...(objects && { objects }),
      random: systemRandom(),
      keepAlive: () => {
        const release = keepProcessAlive();
        time.holds.add(release);
        return () => time.holds.delete(release) && release();
      },
    });
    const store = await openAnyStore(validateOptions(folder, optionsFor(options)));
    const stepped = new Stepped(store, must(archiver, 'it has an archive'), time);
    if (isEmbedded ?? archive.restore === 'if-missing')
      await stepped.archiver.startFor(store, stepped.events);
    else stepped.archiver.start({ events: stepped.events, store: () => store, term: () => term });
    await stepped.archiver.flush();
    return stepped;
  }

  get eventNames(): string[] {
    return this.events.all.map(({ event }) => event);
  }

  /** Takes a cut and tries to ship it; returns a time between this cut and the next. */
  async step(ms = 1_000): Promise<number> {
    this.time.nowMs += ms;
    this.time.tick();
    await this.archiver.flush();
    return this.time.nowMs + 1;
  }

  /** The clock stands still while a job runs, so the speed of the machine changes no outcome. */
  async stepUntil(holds: () => boolean): Promise<void> {
    while (!holds()) {
      await this.step(3_000);
      await this.archiver.job;
    }
  }

  async close(): Promise<void> {
    await this.archiver.close();
    await this.store.close();
  }
}

/** The user's entries at a time. Long values are given by their length and last byte. */
export async function stateAt(
  location: string,
  atMs: number | null,
  { keyFile, ...choice }: { keyFile?: string } & Partial<RestoreChoice> = {},
): Promise<Record<string, string>> {
  const archive = await openArchive(location, { keyFile });
  const point = await restorePointAt(archive, { atMs, range: null, ...choice });
  const state: Record<string, string> = {};
  try {
    for await (const page of pagesOf(point.source.iterate(userRange({})), 100)) {
      for (const [key, value] of page) {
        const chunks: Buffer[] = [];
        const read = value instanceof BlobReference ? point.source.readLarge(value) : [value];
        for await (const chunk of read) chunks.push(chunk);
        state[String(Buffer.from(key))] = shown(Buffer.concat(chunks));
      }
    }
    return state;
  } finally {
    await point.close();
  }
}

/** The newest state of each branch, `main` first. */
export async function statesOf(location: string): Promise<Record<string, string>[]> {
  const branches = (await readBranches(await openArchive(location))).filter(hasData);
  return Promise.all(
    branches.map(({ archive }) => stateAt(location, null, { branch: archive.name })),
  );
}

/** Gives the archive to an empty store in `folder`, as a container's restore does. */
export async function handOver({ beforeFinish }: RestorePoint, folder: string): Promise<void> {
  const heir = await openAnyStore(validateOptions(folder, small));
  await beforeFinish(heir).finally(() => heir.close());
}

export function shown(value: Buffer): string {
  return value.length < 100 ? String(value) : `${value.length} x ${value.at(-1)}`;
}
