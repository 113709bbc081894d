/** Changes from a node's log: only committed entries, from retired segments too. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { blockOf, entryKinds, logStart } from '../../../../src/protocols/consensus/entry-block.ts';
import {
  type EntryName,
  recordBytes,
  writeRecord,
} from '../../../../src/protocols/consensus/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import {
  operationKinds,
  writeCommandHeader,
  writeOperation,
} from '../../../../src/storage/state/index.ts';
import type { LogWriter } from '../../../../src/storage/wal/index.ts';
import { readJournalChanges } from '../../../../src/store/core/log/journal-changes.ts';
import { commitsOf } from '../../../../src/store/watch/index.ts';
import { FaultyFileSystem, type FileCall, type MemoryFileSystem } from '../../../doubles/index.ts';
import * as fc from '../../../fixtures/properties.ts';
import {
  append,
  dir,
  folder,
  kernel,
  openLog,
  optionsOf,
  segmentBytes,
} from '../../../storage/wal/log-fixture.ts';

interface Logged {
  readonly key: string;
  readonly name: EntryName;
}

/** A follower's journal: leaders replace its uncommitted entries, and it rewrites committed ones. */
class Journal {
  readonly entries: Logged[] = [];
  readonly writer: LogWriter;
  readonly readFiles = new Set<string>();
  readonly #fileSystem: MemoryFileSystem;
  #committed = 0;
  #sequence = 0;
  #otherIndex = 0;

  constructor(fileSystem: MemoryFileSystem, historyBytes: number) {
    this.writer = openLog(fileSystem, { historyBytes }).writer;
    this.#fileSystem = fileSystem;
  }

  accept({ replaced = 0, count = 1, committed = 0, isRewritten = false }): void {
    const { entries } = this;
    const kept = Math.max(this.#committed, entries.length - replaced);
    const ballot = ++this.#sequence;
    const from = isRewritten ? Math.max(0, entries.length - count) : kept;
    const keys = isRewritten && entries.length > 0 ? entries.slice(from).map(({ key }) => key) : [];
    if (keys.length === 0) for (let at = 0; at < count; at++) keys.push(`${ballot}.${at}`);
    const block = blockOf(entries[from - 1]?.name ?? logStart, ballot, keys.map(draftOf), kernel);
    entries.length = from;
    for (const key of keys) entries.push({ key, name: block.nameAt(entries.length + 1) });
    this.#committed = Math.min(entries.length, this.#committed + committed);
    const record = { type: 'accept', block, commitIndex: this.#committed, endKnown: true } as const;
    const payload = new Uint8Array(recordBytes(record));
    writeRecord(record, payload, 0, kernel);
    const index = this.#sequence;
    append(this.writer, [
      { stream: 1, index, payload },
      { stream: 2, index, payload: new Uint8Array(6_000).fill(1) },
    ]);
    for (const stream of [1, 2]) this.writer.truncate(stream, index);
  }

  /** Another shard fills about so many segments. */
  stayQuiet(segments: number): void {
    const payload = new Uint8Array(segmentBytes / 4).fill(1);
    for (
      const end = this.writer.status().position + segments * segmentBytes;
      this.writer.status().position < end;
    ) {
      append(this.writer, [{ stream: 3, index: ++this.#otherIndex, payload }]);
      this.writer.truncate(3, this.#otherIndex);
    }
  }

  /** Reads up to each of the versions, and continues at the page's position. */
  keysAfter(after: number, ...ends: number[]): string[] {
    const log = { directory: dir, segmentBytes, limit: this.writer.status().position };
    const onCall = ({ operation, path }: FileCall): void => {
      if (operation === 'read') this.readFiles.add(path);
    };
    const deps = optionsOf(new FaultyFileSystem(this.#fileSystem, { onCall }));
    const keys: string[] = [];
    let place = { after, position: null as number | null };
    for (const end of [...ends, this.entries.length].filter((end) => end > after)) {
      if (end <= place.after) continue;
      const last = must(this.entries[end - 1], 'the entry is logged').name;
      const page = readJournalChanges({ ...place, log, stream: 1, range: {}, last }, deps);
      for (const { changes } of commitsOf(page)) keys.push(`${Buffer.from(changes[0]?.key ?? [])}`);
      place = { after: page.upTo, position: page.position };
    }
    return keys;
  }

  get committed(): number {
    return this.#committed;
  }
}

function draftOf(key: string) {
  const memory = new Uint8Array(64);
  const at = writeCommandHeader(memory, 0, 1);
  const end = writeOperation(memory, at, operationKinds.delete, Buffer.from(key), null);
  const payload = memory.subarray(0, end);
  return { kind: entryKinds.command, payload, client: 0, clientSequence: 0 };
}

const step = fc.record({
  quietSegments: fc.constantFrom(0, 0, 0, 0, 0, 2),
  replaced: fc.nat(4),
  count: fc.integer({ min: 1, max: 5 }),
  committed: fc.nat(5),
  isRewritten: fc.nat(5).map((drawn) => drawn === 0),
});

test('a reader gets the entries that stayed, from any version on', async () => {
  const steps = fc.array(step, { minLength: 15, maxLength: 40 });
  const property = fc.property(steps, (all) => {
    const journal = new Journal(folder(), 2 ** 30);
    for (const one of all) {
      journal.stayQuiet(one.quietSegments);
      journal.accept(one);
    }
    const keys = journal.entries.map(({ key }) => key);
    for (let after = 0; after < keys.length; after += 4) {
      assert.equal(journal.keysAfter(after, journal.committed >> 1), keys.slice(after));
    }
  });
  await fc.assert(property, { numRuns: 20 });
});

test('the reader of a new shard skips the history from before it', () => {
  const journal = new Journal(folder(), 2 ** 30);
  journal.stayQuiet(60);
  journal.accept({ count: 2, committed: 2 });
  assert.equal(journal.keysAfter(0), ['1.0', '1.1']);
  assert.ok(journal.readFiles.size <= 3, `${journal.readFiles.size} segments were read`);
});

test('the history has its configured length, and yields to a full disk', () => {
  const rows = [
    { capacityBytes: undefined, historyBytes: 3 * segmentBytes, kept: [15, 30] },
    { capacityBytes: 16 * segmentBytes, historyBytes: 2 ** 30, kept: [1, 80] },
  ];
  for (const { capacityBytes, historyBytes, kept } of rows) {
    const journal = new Journal(folder(capacityBytes), historyBytes);
    for (let i = 0; i < 150; i++) {
      journal.accept({ committed: 1 });
      assert.ok(journal.writer.reclaimSpace().leftBytes > 0);
    }
    const [fewest = 0, most = 0] = kept;
    assert.is(journal.keysAfter(150 - fewest).length, fewest);
    assert.throws(
      () => journal.keysAfter(150 - most),
      (error: unknown) => codeOf(error) === 'THEMIS_REVISION_COMPACTED',
    );
  }
});

test.run();
