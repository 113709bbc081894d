/**
 * Writers that run while a process is killed or replaced. Each repeats one kind of operation, one
 * at a time, so its count of acknowledged operations determines the keys that must exist.
 */
import assert from 'node:assert/strict';
import { bytesOf, type Database } from './contents.ts';
import type { Orders } from './orders.ts';

/** Acknowledged operations, by the key prefix of their writer. */
export type Ledger = Readonly<Record<string, number>>;

/** The braces put all keys of that writer into one shard. */
const kinds = ['put', '{batch}', 'batch', 'two-phase', 'three-phase', 'percolator'] as const;
type Kind = (typeof kinds)[number];

/** Enough keys for most operations to write three shards, the minimum of three-phase commit. */
const keysPerBatch = 6;

/** 12 MB in all: three times the size from which the snapshots of a state are links. */
const bulk = { batches: 256, valueBytes: 8_000 };

function entriesOf(writer: string, operation: number): [string, Buffer][] {
  const length = writer.endsWith('/put') ? 1 : keysPerBatch;
  const valueBytes = writer.endsWith('/{bulk}') ? bulk.valueBytes : 100;
  return Array.from({ length }, (_, i) => {
    const key = `${writer}/${operation}/${i}`;
    return [key, bytesOf(key, valueBytes)];
  });
}

async function perform(db: Database, kind: Kind, writer: string, operation: number) {
  const entries = entriesOf(writer, operation);
  const puts = entries.map(([key, value]) => ({ type: 'put' as const, key, value }));
  if (kind === 'batch' || kind === '{batch}') return db.batch(puts);
  if (kind === 'put') {
    for (const { key, value } of puts) {
      await db.put(key, value);
      assert.deepEqual(await db.get(key), value, `${key} is not read back`);
    }
    return;
  }
  return db.transaction(
    async (tx) => {
      const previous = `${writer}/${operation - 1}/0`;
      assert.equal(await tx.has(previous), operation > 0, `${previous} is not read back`);
      await tx.batch(puts);
    },
    { protocol: kind },
  );
}

/** Fills the state of one shard with incompressible values. `name` as for a Load. */
export async function writeBulk(db: Database, name: string): Promise<Ledger> {
  const writer = `load/${name}/{bulk}`;
  for (let operation = 0; operation < bulk.batches; operation++) {
    await perform(db, '{batch}', writer, operation);
  }
  return { [writer]: bulk.batches };
}

export class Load {
  readonly #acknowledged = new Map<string, number>();
  readonly #failures: string[] = [];
  readonly #tasks: Promise<void>[] = [];
  readonly #stop = new AbortController();
  #onProgress = (): void => undefined;

  /** `name` must differ from that of every earlier load on the same store. */
  constructor(db: Database, orders: Orders | null, name: string) {
    for (const kind of kinds) {
      this.#startWriter(`load/${name}/${kind}`, (writer, operation) =>
        perform(db, kind, writer, operation),
      );
    }
    if (orders === null) return;
    this.#startWriter(`load/${name}/orders`, orders.place);
    this.#start(`load/${name}/worker`, () => orders.work(this.#stop.signal));
  }

  get ledger(): Ledger {
    return Object.fromEntries(this.#acknowledged);
  }

  /** Resolves when every writer has completed `count` more operations; rejects if one failed. */
  async advance(count: number): Promise<void> {
    const targets = [...this.#acknowledged].map(([writer, done]) => ({ writer, done }));
    const isBehind = ({ writer, done }: (typeof targets)[number]): boolean => {
      return (this.#acknowledged.get(writer) ?? 0) < done + count;
    };
    while (this.#failures.length === 0 && targets.some(isBehind)) {
      await new Promise<void>((resolve) => {
        this.#onProgress = resolve;
      });
    }
    assert.ok(this.#failures.length === 0, `calls failed:\n${this.#failures.join('\n')}`);
  }

  /** Rejects if a call failed. */
  async stop(): Promise<Ledger> {
    this.#stop.abort();
    await Promise.all(this.#tasks);
    await this.advance(0);
    return this.ledger;
  }

  #startWriter(writer: string, write: (writer: string, operation: number) => Promise<void>): void {
    this.#start(writer, async () => {
      for (let operation = 0; !this.#stop.signal.aborted; operation++) {
        this.#acknowledged.set(writer, operation);
        this.#onProgress();
        await write(writer, operation);
        this.#acknowledged.set(writer, operation + 1);
      }
    });
  }

  #start(name: string, task: () => Promise<void>): void {
    const ended = task().catch((error: unknown) => {
      this.#failures.push(`${name}: ${codeOf(error)} ${String(error)}`);
      this.#onProgress();
    });
    this.#tasks.push(ended);
  }
}

export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

/** Every acknowledged operation is there; each later one is whole or absent, without a gap. */
export async function verifyLedger(
  db: Database,
  orders: Orders | null,
  ledger: Ledger,
): Promise<void> {
  for (const [writer, acknowledged] of Object.entries(ledger)) {
    if (orders !== null && writer.endsWith('/orders')) {
      await orders.verify(writer, acknowledged);
      continue;
    }
    const found = new Map(await db.iterator({ gte: `${writer}/`, lt: `${writer}0` }).all());
    let operations = 0;
    for (; found.size > 0; operations++) {
      for (const [key, value] of entriesOf(writer, operations)) {
        assert.ok(found.get(key)?.equals(value), `${key} is missing or wrong`);
        found.delete(key);
      }
    }
    assert.ok(operations >= acknowledged, `${writer}: ${operations} of ${acknowledged} are left`);
  }
}
