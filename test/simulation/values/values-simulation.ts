/**
 * A store of large values on devices, one process after the other, in virtual time. Between two of
 * them something befalls one device: it is away, rots, or goes back in time; or the store and all
 * other devices do, so that this one has fragments of the same names with other contents. Every
 * read gives the right bytes or a typed error, and in the end all is whole.
 */

import { codeOf, KiB, must } from '../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../src/runtime/config/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import {
  type LoadedCodingKernel,
  type LoadedKernel,
  loadCodingKernel,
} from '../../../src/runtime/kernel/index.ts';
import { takeOverDevices } from '../../../src/storage/device/index.ts';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.ts';
import { identityIn } from '../../../src/store/core/folder/folder.ts';
import { openStoreOn } from '../../../src/store/core/plain/open-store.ts';
import type { PlainStore } from '../../../src/store/core/plain/plain-store.ts';
import { MemoryFileSystem, MemoryStores } from '../../doubles/index.ts';
import { copyFolder, rot } from '../../storage/device/device-damage.ts';
import { FolderLocks } from '../../storage/device/device-fixture.ts';
import { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { Trace } from '../trace.ts';
import type { ValuesSwarm } from './values-swarm.ts';

/** Contents of the disks and of LevelDB, with the entries that a reader must find. */
interface Machine {
  readonly files: MemoryFileSystem;
  readonly stores: MemoryStores;
  readonly values: ReadonlyMap<string, Buffer>;
}

const location = '/data';
const redundancy = { mode: 'PARITY', data: 2, parity: 1 } as const;
/** Fragments of some blocks, so that a part of one can be read. */
const sizes = [40 * KiB, 300 * KiB, 300 * KiB, 420 * KiB];
/** How often the log does what its thread does while nothing comes. */
const backgroundMs = 200;
/** In which everything heals. */
const lifeMs = 600_000;
let coding: LoadedCodingKernel | null = null;

export class ValuesSimulation {
  readonly #options: SimulationOptions;
  readonly #kernel: LoadedKernel;
  readonly #random: RandomStream;
  readonly #swarm: ValuesSwarm;
  readonly #scheduler = new Scheduler();
  readonly #clock = new SimClock(this.#scheduler, 1, 0);
  readonly #trace: Trace;
  #files = new MemoryFileSystem();
  #stores = new MemoryStores();
  #values = new Map<string, Buffer>();
  /** The one device that anything happens to. */
  readonly #victim: string;
  /** Where it is while it is away. */
  readonly #aside = '/aside';
  /** Values repeat it; its length is prime, so that no two blocks of one are the same. */
  readonly #pattern = Buffer.alloc(4_099);
  #faults = 0;
  #operations = 0;
  #opens = 0;
  #isAlive = true;
  #hasGoneBack = false;

  constructor(options: SimulationOptions, kernel: LoadedKernel) {
    this.#options = options;
    this.#kernel = kernel;
    this.#trace = new Trace(options.say ?? null);
    this.#random = seededRandom(options.seed).stream('values');
    const devices = 4 + this.#random.below(2);
    const [keys, lives] = [2 + this.#random.below(4), 2 + this.#random.below(4)];
    this.#swarm = { devices, keys, lives, steps: 3 + this.#random.below(6) };
    this.#victim = `/device-${this.#random.below(devices)}`;
  }

  run(): SimulationResult {
    let failure: string | null = null;
    let isOver = false;
    const end = (error: unknown = null): void => {
      isOver = true;
      if (error !== null) failure = error instanceof Error ? String(error.stack) : String(error);
    };
    // In a turn of its own: everything else happens in virtual time.
    this.#scheduler.after(0, () => void this.#scenario().then(() => end(), end));
    this.#scheduler.run(10 * lifeMs, () => isOver);
    if (!isOver) failure = 'liveness: the store does not answer';
    return {
      seed: this.#options.seed,
      swarm: this.#swarm,
      events: this.#scheduler.count,
      operations: this.#operations,
      hash: this.#trace.hash,
      faults: this.#faults,
      failure,
    };
  }

  async #scenario(): Promise<void> {
    const random = this.#random;
    let older: Machine | null = null;
    for (let life = 0; life < this.#swarm.lives; life++) {
      const store = await this.#open();
      for (let step = 0; step < this.#swarm.steps; step++) await this.#step(store, random);
      await this.#readAll(store);
      await this.#close(store);
      const now = this.#copy();
      this.#befall(older, random);
      if (older === null || random.chance(0.5)) older = now;
    }
    this.#bringBack();
    const store = await this.#open();
    await this.#readAll(store);
    await this.#whole(store);
    await this.#readAll(store);
    await this.#close(store);
  }

  /** A store that went back in time is refused a newer device until it takes that over. */
  async #open(): Promise<PlainStore> {
    try {
      return await this.#openAsOwner();
    } catch (error) {
      if (codeOf(error) !== 'THEMIS_FOLDER_FOREIGN' || !this.#hasGoneBack) throw error;
      await this.#takeOver();
      return this.#openAsOwner();
    }
  }

  async #takeOver(): Promise<void> {
    this.#note('the store takes over its devices');
    const { kernel } = this.#kernel;
    const identity = must(identityIn(this.#files, location, kernel), 'the store has an identity');
    const lockFolder = new FolderLocks().lock;
    const request = { ...identity, directory: location, paths: [], lockFolder };
    await takeOverDevices({ fileSystem: this.#files, kernel }, request);
  }

  async #openAsOwner(): Promise<PlainStore> {
    coding ??= loadCodingKernel();
    this.#isAlive = true;
    this.#opens += 1;
    const devices = Array.from({ length: this.#swarm.devices }, (_, i) => `/device-${i}`);
    const timers = this.#clock.timers(() => this.#isAlive);
    const backend = createMemoryBackend({
      fileSystem: this.#files,
      stores: this.#stores,
      clock: this.#clock,
      timers,
      random: seededRandom(this.#options.seed * 1_000 + this.#opens),
      defer: (task) => this.#scheduler.after(0.1, task),
      kernel: this.#kernel,
      coding,
      volumeBytes: 1_024 * KiB,
    });
    timers.every(backgroundMs, () => backend.tick());
    const options = validateOptions(location, { devices, redundancy, inlineBytesMax: 300 });
    return openStoreOn(backend, { ...options, segmentBytes: 64 * KiB, ringBytes: 256 * KiB });
  }

  async #close(store: PlainStore): Promise<void> {
    await store.close();
    this.#isAlive = false;
  }

  async #step(store: PlainStore, random: RandomStream): Promise<void> {
    const key = `k${random.below(this.#swarm.keys)}`;
    this.#operations += 1;
    if (random.chance(0.2)) {
      this.#note(`delete ${key}`);
      await store.delete(Buffer.from(key));
      this.#values.delete(key);
    } else if (random.chance(0.6)) {
      random.fill(this.#pattern);
      const value = Buffer.alloc(sizes[random.below(sizes.length)] as number, this.#pattern);
      this.#note(`put ${key}: ${value.length} bytes`);
      await store.put(Buffer.from(key), value);
      this.#values.set(key, value);
    } else {
      await this.#read(store, key, random);
    }
  }

  /** Reads a part of a value, or all of it. */
  async #read(store: PlainStore, key: string, random: RandomStream): Promise<void> {
    const expected = this.#values.get(key);
    if (expected === undefined) {
      check((await store.get(Buffer.from(key))) === undefined, `durability: ${key} was deleted`);
      return;
    }
    const start = random.chance(0.3) ? 0 : random.below(expected.length);
    const end = start + random.below(expected.length - start + 1);
    const parts: Buffer[] = [];
    for await (const part of store.getStream(Buffer.from(key), { start, end })) parts.push(part);
    const found = Buffer.concat(parts);
    const isRight = found.equals(expected.subarray(start, end));
    check(isRight, `right bytes: [${start}, ${end}) of ${key}`);
  }

  async #readAll(store: PlainStore): Promise<void> {
    for (const [key, value] of this.#values) {
      for (let i = 0; i < 3; i++) await this.#read(store, key, this.#random);
      const whole = await store.get(Buffer.from(key));
      check(whole?.equals(value) === true, `right bytes: all of ${key}`);
    }
  }

  /** Time passes until every value has all of its fragments. */
  async #whole(store: PlainStore): Promise<void> {
    const untilMs = this.#scheduler.nowMs + lifeMs;
    await store.blobs.repair({ kind: 'scrub' }, () => undefined);
    while (store.health().verdict !== 'healthy') {
      const why = store.health().findings.join(' ');
      check(this.#scheduler.nowMs < untilMs, `liveness: it does not heal: ${why}`);
      await new Promise<void>((resolve) => this.#scheduler.after(1_000, resolve));
    }
  }

  #befall(older: Machine | null, random: RandomStream): void {
    const number = this.#faults++;
    const kind = random.below(5);
    const { faults } = this.#options;
    if (faults !== undefined && !faults.includes(number)) return;
    this.#bringBack();
    if (!this.#isThere(this.#victim)) return;
    if (kind === 0) {
      this.#note('a device is away');
      this.#files.rename(this.#victim, this.#aside);
    } else if (kind === 1) {
      this.#note('a device rots');
      rot(this.#files, this.#victim);
    } else if (kind === 2 && older !== null && older.files.stat(this.#victim) !== null) {
      this.#note('a device goes back in time');
      this.#files.removeTree(this.#victim);
      copyFolder(older.files, this.#files, this.#victim);
    } else if (kind >= 3 && older !== null) {
      this.#note('all but a device go back in time, and that is away');
      this.#goBack(older);
    }
  }

  /** The others will name new fragments as this device names what it has. */
  #goBack(older: Machine): void {
    const files = older.files.clone();
    if (files.stat(this.#victim) !== null) files.removeTree(this.#victim);
    if (files.stat(this.#aside) !== null) files.removeTree(this.#aside);
    copyFolder(this.#files, files, this.#victim);
    files.rename(this.#victim, this.#aside);
    this.#files = files;
    this.#hasGoneBack = true;
    this.#stores = older.stores.crashed((_path, unsynced) => unsynced);
    this.#values = new Map(older.values);
  }

  #bringBack(): void {
    if (!this.#isThere(this.#aside)) return;
    this.#note('the device is back');
    if (this.#isThere(this.#victim)) this.#files.removeTree(this.#victim);
    this.#files.rename(this.#aside, this.#victim);
  }

  #isThere(path: string): boolean {
    return this.#files.stat(path) !== null;
  }

  #copy(): Machine {
    const stores = this.#stores.crashed((_path, unsynced) => unsynced);
    return { files: this.#files.clone(), stores, values: new Map(this.#values) };
  }

  #note(what: string): void {
    this.#trace.note(this.#scheduler.nowMs, what);
  }
}

/** The sentence begins with the name of the oracle. */
function check(isRight: boolean, sentence: string): void {
  if (!isRight) throw new Error(sentence);
}
