/** The iterator over a recording cursor: aborts, and when it reads large values. */
import { AbstractLevel } from 'abstract-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { defineLevelMethods } from '../../../src/api/level/index.ts';
import { StoreCalls, storeCalls } from '../../../src/api/level/store-calls.ts';
import { nodeClock } from '../../../src/runtime/io/index.ts';
import { unmeasured } from '../../../src/runtime/slo/index.ts';
import {
  BlobReference,
  type StoreCursor,
  type StoredValue,
} from '../../../src/storage/state/index.ts';
import type { PublicStore } from '../../../src/store/contract/index.ts';
import { lastingPins } from '../database/lasting-pins.ts';

const both = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

/** The bytes of a blob are its manifest's, in these tests. */
async function readBlob(reference: BlobReference): Promise<Buffer> {
  return Buffer.concat([Buffer.from('whole '), reference.manifest]);
}

/** A database whose iterators are over a cursor that the test gave it. */
class LevelOverCursor extends AbstractLevel<Uint8Array, Uint8Array, Uint8Array> {
  static {
    defineLevelMethods(LevelOverCursor.prototype);
  }

  readonly #cursor: StoreCursor;

  constructor(cursor: StoreCursor) {
    super({ encodings: { buffer: true }, seek: true, signals: { iterators: true } }, both);
    this.#cursor = cursor;
  }

  [storeCalls](): StoreCalls {
    const store: Partial<PublicStore> = {
      pins: lastingPins(),
      whole: readBlob,
      calls: unmeasured,
      iterate: () => this.#cursor,
    };
    return new StoreCalls(store as PublicStore, nodeClock());
  }
}

class CountingCursor implements StoreCursor {
  readonly asked: number[] = [];
  readonly sought: string[] = [];
  closed = 0;
  #next = 0;
  readonly #count: number;
  readonly #onFetch: () => void;

  constructor(count: number, onFetch: () => void = () => undefined) {
    this.#count = count;
    this.#onFetch = onFetch;
  }

  async nextv(count: number): Promise<[Uint8Array, StoredValue][]> {
    this.asked.push(count);
    this.#onFetch();
    const size = Math.min(count, this.#count - this.#next);
    return Array.from({ length: size }, () => {
      const name = `${this.#next++}`;
      return [Buffer.from(`k${name}`), Buffer.from(`v${name}`)];
    });
  }

  seek(target: Uint8Array): void {
    this.sought.push(Buffer.from(target).toString());
    this.#next = Number(Buffer.from(target).toString().slice(1));
  }

  async close(): Promise<void> {
    this.closed++;
  }
}

async function iteratorOver(
  cursor: StoreCursor,
  options: {
    keys?: boolean;
    values?: boolean;
    largeValues?: boolean;
    limit?: number;
    signal?: AbortSignal;
  } = {},
) {
  const db = new LevelOverCursor(cursor);
  await db.open();
  return db.iterator(options);
}

function text(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : Buffer.from(bytes).toString();
}

test('values that lie on devices are left out where nobody wants them', async () => {
  const left: [Uint8Array, StoredValue][] = [
    [Buffer.from('a'), Buffer.from('small')],
    [Buffer.from('b'), new BlobReference(Buffer.from('large'))],
  ];
  const cursor: StoreCursor = {
    nextv: async (count) => left.splice(0, count),
    seek: () => undefined,
    close: async () => undefined,
  };
  const iterator = await iteratorOver(cursor, { largeValues: false });
  const found = await iterator.all();
  assert.equal(
    found.map(([, value]) => text(value)),
    ['small', undefined],
  );
  await iterator.close();
});

test('an abort ends the fetch that is under way and every later one, as AbortError', async () => {
  const controller = new AbortController();
  const reason = new RangeError('enough');
  const cursor = new CountingCursor(10, () => controller.abort(reason));
  const iterator = await iteratorOver(cursor, { signal: controller.signal });
  for (let round = 0; round < 2; round++) {
    const error = await iterator.nextv(5).then(
      () => null,
      (thrown: Error & { code?: string }) => thrown,
    );
    assert.equal([error?.name, error?.code], ['AbortError', 'LEVEL_ABORTED']);
  }
  assert.is(cursor.asked.length, 1);
  await iterator.close();
});

test('values that lie on devices are brought when they are handed out, and only then', async () => {
  const asked: string[] = [];
  const cursor: StoreCursor = {
    nextv: async (count) =>
      asked.push(`nextv ${count}`) > 1
        ? []
        : [
            [Buffer.from('a'), Buffer.from('small')],
            [Buffer.from('b'), new BlobReference(Buffer.from('large'))],
          ],
    seek: () => undefined,
    close: async () => undefined,
  };
  const iterator = await iteratorOver(cursor);
  const entries = (await iterator.nextv(5)) as [Uint8Array, Uint8Array][];
  assert.equal(
    entries.map((entry) => entry.map(String)),
    [
      ['a', 'small'],
      ['b', 'whole large'],
    ],
  );
  await iterator.close();
});

test.run();
