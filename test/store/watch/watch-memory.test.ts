/** Watches at any positions and speeds share one bound, and each still gets every commit once. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Deferred, KiB } from '../../../src/runtime/base/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import {
  commandHeaderBytes,
  operationBytes,
  operationKinds,
  writeCommandHeader,
  writeOperation,
} from '../../../src/storage/state/index.ts';
import {
  type ChangeFeed,
  ChangePageBuilder,
  type CommitStream,
  logsOfOne,
  Watches,
  type WatchSince,
} from '../../../src/store/watch/index.ts';
import { WatchMemory } from '../../../src/store/watch/watch-memory.ts';
import * as fc from '../../fixtures/properties.ts';

const bytesMax = 64 * KiB;
const pageCommands = 16;

/** Records the most bytes that a commit leaves behind. */
class MeasuredMemory extends WatchMemory {
  peak = 0;

  override trim(): void {
    super.trim();
    this.peak = Math.max(this.peak, this.bytes);
  }
}

/** A log of puts, whose pages are short and take a turn. Its commands have the versions from 1. */
class WatchedLog {
  readonly memory = new MeasuredMemory(bytesMax);
  readonly watches: Watches;
  readonly #commands: Uint8Array[] = [];
  #grown = new Deferred();

  constructor() {
    const logs = logsOfOne({
      storeId: null,
      timers: nodeTimers(),
      keepAlive: () => () => undefined,
      records: { get: async () => undefined, put: async () => undefined },
      feed: async () => this.#feed(),
      versionAt: (snapshot) => snapshot ?? this.#commands.length,
    });
    const store = { whole: () => Promise.reject(), stat: async () => undefined };
    this.watches = new Watches(logs, store, () => true, this.memory);
  }

  put(valueBytes: number): void {
    const command = new Uint8Array(commandHeaderBytes + operationBytes(1, valueBytes));
    const [key, value] = [Uint8Array.of(1), new Uint8Array(valueBytes)];
    writeCommandHeader(command, 0, 1);
    writeOperation(command, commandHeaderBytes, operationKinds.put, key, value);
    this.#commands.push(command);
    this.#wake();
  }

  watch(after: number, since: WatchSince = {}): CommitStream {
    return this.watches.open({}, { ...since, snapshot: after });
  }

  #wake(): void {
    this.#grown.resolve();
    this.#grown = new Deferred();
  }

  async #page(after: number) {
    await setImmediate();
    const page = new ChangePageBuilder({}, after);
    for (const command of this.#commands.slice(after, after + pageCommands)) {
      page.add(page.upTo + 1, command);
    }
    return page.build(null);
  }

  #feed(): ChangeFeed {
    let head: number | null = null;
    const next = async () => {
      if (head === this.#commands.length) await this.#grown.promise;
      const after = head ?? this.#commands.length;
      const page = await this.#page(after);
      head = page.upTo;
      return { after, page };
    };
    const wake = () => void setImmediate().then(() => this.#wake());
    return {
      version: this.#commands.length,
      read: ({ after }) => this.#page(after),
      areGone: async () => [],
      follow: () => ({ next, wake, close: wake }),
    };
  }
}

async function readUpTo(watch: CommitStream, after: number, last: number, turns = 0) {
  for (let version = after + 1; version <= last; version++) {
    assert.is((await watch.next())?.version, version);
    for (let left = turns; left > 0; left--) await setImmediate();
  }
}

test('watches within one bound get each commit once, at any positions and speeds', async () => {
  const sizes = fc.array(fc.constantFrom(0, 300, 4 * KiB, 20 * KiB), {
    minLength: 60,
    maxLength: 60,
  });
  const readers = fc.array(fc.tuple(fc.nat(40), fc.nat(6)), { minLength: 8, maxLength: 24 });
  const property = fc.asyncProperty(sizes, readers, async (values, watches) => {
    const log = new WatchedLog();
    for (const bytes of values.slice(0, 40)) log.put(bytes);
    let reading = watches.length;
    const reads = watches.map(async ([after, turns]) => {
      const watch = log.watch(after);
      await readUpTo(watch, after, values.length, turns).finally(() => reading--);
      watch.close();
    });
    const write = async () => {
      // It writes on, so that a watch that has skipped the last commits gets a wrong one.
      for (let at = 40; at < values.length || reading > 0; at++) {
        if (at % 5 === 0 || at > values.length)
          for (let turn = 0; turn < 10; turn++) await setImmediate();
        log.put(values[at] ?? 0);
      }
    };
    await Promise.all([...reads, write()]).finally(() => log.watches.close());
    // Each waiting watch may keep one commit of the page.
    assert.ok(log.memory.peak <= bytesMax + pageCommands * 21 * KiB, `${log.memory.peak} bytes`);
    assert.is(log.memory.bytes, 0);
  });
  await fc.assert(property, { numRuns: 20, endOnFailure: true });
});

test('watches that stop reading keep within the bound, and delay no other', async () => {
  const log = new WatchedLog();
  for (let left = 200; left > 0; left--) log.put(8 * KiB);
  const stopped = Array.from({ length: 100 }, (_, after) => log.watch(after));
  for (const [after, watch] of stopped.entries()) await readUpTo(watch, after, after + 1);
  assert.ok(log.memory.bytes > 0 && log.memory.peak <= bytesMax, `${log.memory.peak} bytes`);
  await readUpTo(log.watch(0), 0, 200);
  await Promise.all(stopped.map((watch, after) => readUpTo(watch, after + 1, 150)));
  const positions = stopped.map(({ position }) => position);
  for (const watch of stopped) watch.close();
  assert.equal(
    stopped.map(({ position }) => position),
    positions,
  );
  assert.is(log.memory.bytes, 0);
  log.watches.close();
});

test('a commit above the bound reaches every waiting watch, and counts once', async () => {
  const log = new WatchedLog();
  log.put(4 * bytesMax);
  await Promise.all(Array.from({ length: 20 }, () => readUpTo(log.watch(0), 0, 1)));
  assert.ok(log.memory.peak < 5 * bytesMax, `${log.memory.peak} bytes`);
  log.watches.close();
});

test('a watch that waits for the memory of its answer holds no commit meanwhile', async () => {
  const log = new WatchedLog();
  for (let left = 40; left > 0; left--) log.put(20 * KiB);
  let room: Deferred | null = new Deferred();
  const asked: number[] = [];
  const reserve = (bytes: number) => {
    asked.push(bytes);
    return room?.promise ?? null;
  };
  const since = { reserve, largeBytesMax: 0 };
  const reads: Promise<void>[] = [];
  for (let after = 0; after < 20; after++) {
    reads.push(readUpTo(log.watch(after, since), after, 40));
    for (let turn = 0; turn < 100 && asked.length <= after; turn++) await setImmediate();
  }
  assert.is(asked.filter((bytes) => bytes > 20 * KiB).length, 20);
  assert.ok(log.memory.bytes <= bytesMax);
  room.resolve();
  room = null;
  await Promise.all(reads);
  log.watches.close();
});

test.run();
