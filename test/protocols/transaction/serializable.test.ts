/** Transactions, plain writes and scans at once have a serial order, also over power cuts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Reads, TransactionShard } from '../../../src/protocols/transaction/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { type Plant, SerialWorld } from './serial-world.ts';

test('every read is that of its place in the log', async () => {
  let attempts = 0;
  let committed = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const result = await new SerialWorld(seed).run({ lives: 1, clients: 6, commandsPerClient: 12 });
    attempts += result.attempts;
    committed += result.committed;
  }
  assert.ok(attempts > committed, `${attempts} attempts for ${committed} commits`);
});

test('a commit is there wholly or not at all after a power cut', async () => {
  for (let seed = 1; seed <= 30; seed++)
    await new SerialWorld(seed).run({ lives: 3, clients: 5, commandsPerClient: 6 });
});

/** The shard with some of its members replaced. */
function changed(
  shard: TransactionShard,
  change: (shard: TransactionShard) => Partial<TransactionShard>,
): TransactionShard {
  const changes = change(shard);
  return new Proxy(shard, {
    get(target, name) {
      if (name in changes) return Reflect.get(changes, name);
      const value = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/** Reads are checked as `seen` gives them. */
function seeing(seen: (reads: Reads) => Reads): Plant {
  return (shard) => {
    const { recentWrites } = shard;
    const isUnchanged = recentWrites.isUnchanged.bind(recentWrites);
    recentWrites.isUnchanged = (version, reads) => isUnchanged(version, seen(reads));
    return shard;
  };
}

const bugs: Readonly<Record<string, Plant>> = {
  'keys that were read are not checked': seeing(({ spans }) => ({ keys: [], spans })),
  'ranges that were read are not checked': seeing(({ keys }) => ({ keys, spans: [] })),
  'the first write behind the beginning of a transaction is not noticed': (shard) => {
    const { recentWrites } = shard;
    const isUnchanged = recentWrites.isUnchanged.bind(recentWrites);
    recentWrites.isUnchanged = (version, reads) => isUnchanged(version + 1, reads);
    return shard;
  },
  'a commit is written in pieces': (shard) =>
    changed(shard, () => ({
      writeChecked: async (operations, check) => {
        await shard.writeChecked(operations.slice(0, 1), check);
        await shard.writeChecked(operations.slice(1), { check: () => undefined });
      },
    })),
};

for (const [name, plant] of Object.entries(bugs)) {
  test(`planted: ${name}`, async () => {
    for (let seed = 1; seed <= 300; seed++) {
      const found = await new SerialWorld(seed, plant)
        .run({ lives: 2, clients: 6, commandsPerClient: 8 })
        .catch((error) => error);
      if (found instanceof Error && codeOf(found) === undefined) return;
    }
    assert.unreachable('no seed has found it');
  });
}

test.run();
