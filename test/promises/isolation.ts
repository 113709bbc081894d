/** The isolation of transactions and reads in docs/reference/GUARANTEES.md. */
import * as assert from 'uvu/assert';
import type { Themis, Transaction, TransactionOptions } from '../../src/index.ts';
import { steady } from './forms.ts';
import { moveLeader } from './internals.ts';
import { type Keys, keyIn, shardOf, spreadKeys } from './keys.ts';
import {
  all,
  asAnother,
  beside,
  type Check,
  del,
  fill,
  gate,
  giveWay,
  marked,
  once,
  outcome,
  protocols,
  put,
  type Topic,
  type Trial,
  times,
  until,
} from './trial.ts';

type Read = (db: Themis, trial: Trial) => Promise<readonly (string | undefined)[]>;

async function atSnapshot(db: Themis, trial: Trial) {
  const snapshot = await trial.takeSnapshot(db);
  return db.getMany([...trial.keys], { snapshot }).finally(() => snapshot.close());
}

/** Ways to read the four keys of a trial. */
const readers: Readonly<Record<string, Read>> = {
  'a scan': (db, { range }) => db.values(range).all(),
  'a snapshot': atSnapshot,
  getMany: (db, { keys }) => db.getMany([...keys]),
  'a transaction': (db, { keys }) => db.transaction((tx) => tx.getMany([...keys])),
};

function forEach<T>(
  cases: Readonly<Record<string, T>>,
  name: (key: string) => string,
  check: (one: T) => Check,
): Topic {
  return Object.fromEntries(Object.entries(cases).map(([key, one]) => [name(key), check(one)]));
}

/** Reads wait for the locks of others, which takes long on a busy machine. */
const patient = { timeoutMs: 100_000 };

const byProtocol = Object.fromEntries(
  protocols.map((protocol) => [protocol, { protocol, ...patient }]),
);

function transfer(
  db: Themis,
  from: string,
  to: string,
  options: TransactionOptions = {},
  count = () => 0,
) {
  return db.transaction(async (tx) => {
    count();
    const [debit, credit] = await tx.getMany([from, to]);
    await tx.batch([put(from, `${Number(debit) - 1}`), put(to, `${Number(credit) + 1}`)]);
  }, options);
}

function sumOf(values: readonly (string | undefined)[]): number {
  return values.reduce((sum, value) => sum + Number(value), 0);
}

/** Each key once in each place; one of the orders puts the first two at different nodes. */
function rotations([a, b, c, d]: Keys): Keys[] {
  return [
    [a, b, c, d],
    [b, c, d, a],
    [c, d, a, b],
    [d, a, b, c],
  ];
}

/** Lets the calls that a client has begun reach the leader of a key. */
function roundTrips(db: Themis, key: string): Promise<void> {
  const read = async () => {
    for (let trip = 0; trip < 8; trip++) await db.has(key);
  };
  return giveWay(read(), 3_000);
}

/** Two doctors are on call, and each leaves if the other one stays. Returns how many stay. */
async function doctorsLeft(
  { db, keys: [a, b] }: Trial,
  options: TransactionOptions,
): Promise<number> {
  await fill(db, [a, b]);
  const read = [gate(), gate()];
  const leave = (own: string, at: number) =>
    db.transaction(async (tx) => {
      if ((await tx.getMany([a, b])).every(Boolean)) await tx.del(own);
      read[at]?.open();
      await read[1 - at]?.opened;
    }, options);
  await all([a, b].map(leave));
  return (await db.getMany([a, b])).filter(Boolean).length;
}

export const isolation: Topic = {
  ...forEach(
    byProtocol,
    (name) => `parallel transfers keep the sum for every transaction (${name})`,
    (options) => async (trial) => {
      const { db, keys } = trial;
      const other = await trial.another();
      await fill(db, keys, '100');
      const audit = async () => {
        assert.is(sumOf(await other.transaction((tx) => tx.getMany([...keys]), options)), 400);
      };
      const workers = rotations(keys).map(async ([from, to], at) => {
        for (let round = 0; round < 3; round++)
          await transfer(at % 2 ? db : other, from, to, options);
      });
      await beside([audit], () => all(workers));
      assert.equal(
        await db.getMany([...keys]),
        times(4, () => '100'),
      );
    },
  ),

  ...forEach(
    readers,
    (name) => `${name} sees all of a batch or nothing`,
    (read) => async (trial) => {
      const { db, keys } = trial;
      const late = await trial.late();
      await fill(db, keys, '0');
      const check = async (values: ReturnType<Read>) =>
        assert.is(new Set(await values).size, 1, `${await values}`);
      for (const key of keys.slice(0, 2)) {
        const other = keys.find((one) => late.areApart(key, one));
        if (other === undefined) continue;
        const release = late.delay(key);
        const values = read(late.db, trial);
        await roundTrips(late.db, other);
        const written = fill(db, keys, key);
        await giveWay(written);
        release();
        await all([check(values), written]);
      }
      let round = 0;
      await beside([() => check(read(late.db, trial))], async () => {
        while (++round < 8) await fill(db, keys, `${round}`);
      });
    },
  ),

  ...forEach(
    byProtocol,
    (name) => `every kind of read has what was acknowledged before its call (${name})`,
    (options) => async (trial) => {
      const { db, keys } = trial;
      const eachSees = (check: (values: Awaited<ReturnType<Read>>, name: string) => void) =>
        all(
          Object.entries(readers).map(async ([name, read]) => check(await read(db, trial), name)),
        );
      await fill(db, keys, 'old');
      for (const [at, key] of keys.entries()) {
        await db.transaction((tx) => tx.getMany([...keys]).then(() => tx.put(key, 'one')), options);
        await eachSees((values, name) => assert.is(values[at], 'one', name));
        await db.transaction((tx) => tx.batch(keys.map((each) => put(each, key))), options);
        await eachSees((values, name) => assert.equal(values, Array(4).fill(key), name));
      }
    },
  ),

  ...forEach(
    readers,
    (name) => `${name} shows no write without those before it`,
    (read) => async (trial) => {
      const { db, keys } = trial;
      const other = await trial.another();
      await fill(db, keys, '0');
      const check = async () => {
        const rounds = (await read(other, trial)).map(Number);
        const isPrefix = `${rounds}` === `${rounds.toSorted((x, y) => y - x)}`;
        assert.ok(isPrefix && Math.max(...rounds) - Math.min(...rounds) <= 1, `${rounds}`);
      };
      await beside([check], async () => {
        for (let round = 1; round < 8; round++)
          for (const key of keys) await db.put(key, `${round}`);
      });
    },
  ),

  'serializable transactions have no write skew': async (trial) => {
    for (const protocol of ['two-phase', 'three-phase'] as const) {
      assert.is(await doctorsLeft(trial, { protocol }), 1, protocol);
    }
  },

  'a key that is added to a range that was read is a conflict': async ({ db, keys, range }) => {
    for (const [at, key] of keys.entries()) {
      const insert = once(() => asAnother(() => db.put(key, 'v')));
      const count = await db.transaction(async (tx) => {
        const { length } = await tx.keys(range).all();
        await tx.put(`${range.lt}count`, `${length}`);
        await insert();
        return length;
      });
      assert.is(count, at + 1);
    }
  },

  'a key that was read as absent and is then written is a conflict': async ({
    db,
    keys: [a, b],
  }) => {
    const insert = once(() => asAnother(() => db.put(a, 'there')));
    await db.transaction(async (tx) => {
      await tx.put(b, (await tx.get(a)) ?? 'absent');
      await insert();
    });
    assert.is(await db.get(b), 'there');
  },

  'a callback that saw two moments neither commits nor fails the call': async ({ db, keys }) => {
    await fill(db, keys, 'old');
    const interfere = once(() => asAnother(() => fill(db, keys, 'new')));
    const [a, b, c, d] = keys;
    await db.transaction(async (tx) => {
      const [first] = await tx.getMany([a, b]);
      await interfere();
      assert.equal(await tx.getMany([c, d]), [first, first]);
    });
  },

  'a conflict while a read looks for a leader leaves no unhandled rejection': marked(
    { forms: ['replicas'] },
    async ({ db, keys }) => {
      await fill(db, keys, 'old');
      const [a, b, c] = keys;
      const interfere = once(async () => {
        await asAnother(() => db.put(a, 'new'));
        await until('the leader has moved', () => moveLeader(shardOf(b)));
      });
      const seen = await db.transaction(async (tx) => {
        const first = await tx.get(a);
        await interfere();
        return [first, ...(await tx.getMany([b, c]))];
      });
      assert.equal(seen, ['new', 'old', 'old']);
    },
  ),

  'a token that moves between two keys is found under one, however late a message is': async (
    trial,
  ) => {
    const { db } = trial;
    const late = await trial.late();
    for (const right of trial.keys.slice(0, 3)) {
      const [left, report] = trial.keys.filter((key) => key !== right && late.areApart(key, right));
      if (left === undefined || report === undefined) continue;
      const move = async (from: string, to: string) => {
        await asAnother(() => db.batch([del(from), put(to)]));
        // This waits until both shards have released their locks.
        await db.getMany([from, to]);
      };
      await move(left, right);
      const [held, dodge] = [gate(), once(() => move(right, left))];
      let release = (): void => undefined;
      const delay = once(async () => {
        await move(left, right);
        release = late.delay(right);
        held.open();
      });
      const found = late.db.transaction(async (tx) => {
        await tx.put(report, 'searched');
        const places = [await tx.get(left)];
        await dodge();
        places.push(await tx.get(right));
        await delay();
        return places.filter(Boolean).length;
      });
      await Promise.race([held.opened, found]);
      await roundTrips(late.db, left);
      const moved = move(right, left);
      await giveWay(moved);
      release();
      await all([moved, found.then((count) => assert.is(count, 1))]);
      await db.batch(trial.keys.map(del));
    }
  },

  'a scan after a write has the transactions that precede that write': async (trial) => {
    const { db } = trial;
    const late = await trial.late();
    for (const [at, [period, other]] of rotations(trial.keys).entries()) {
      const entry = keyIn(shardOf(other), `${trial.prefix}entry${at}-`);
      if (!late.areApart(period, entry)) continue;
      await db.put(period, 'open');
      const held = gate();
      let release = (): void => undefined;
      const delay = once(() => {
        release = late.delay(period);
        held.open();
      });
      const booked = late.db.transaction(async (tx) => {
        await tx.put(entry, `${await tx.get(period)}`);
        await tx.has(entry);
        await delay();
      });
      await Promise.race([held.opened, booked]);
      // The commit reaches the written shard, then the one that was read, and then stalls.
      await roundTrips(late.db, other);
      const releaseEntry = late.delay(entry);
      release();
      await roundTrips(late.db, period);
      const scanned = db.put(period, 'closed').then(() => db.keys(trial.range).all());
      await giveWay(scanned);
      releaseEntry();
      await all<unknown>([booked, scanned]);
      assert.ok(
        (await db.get(entry)) === 'closed' || (await scanned).includes(entry),
        'booked late',
      );
    }
  },

  ...forEach(
    { 'a shard that it read': 4, 'another shard': 3 },
    (name) => `percolator writes to ${name} beside writes of what it only read`,
    (count) =>
      marked({ movesMax: 1 }, async ({ db, keys }) => {
        const [a, , , d] = keys;
        let runs = 0;
        const report = async (tx: Transaction) => {
          const [seen = '0'] = await tx.getMany(keys.slice(0, count));
          await tx.put(d, seen);
          await asAnother(() => db.put(a, `${++runs}`));
        };
        await db.transaction(report, { protocol: 'percolator', attemptsMax: 5 });
        assert.is(await db.get(d), `${runs - 1}`);
      }),
  ),

  ...forEach(
    { 'one shard': '{tag}', 'several shards': '' },
    (name) => `a transaction over ${name} gets its turn beside a constant writer`,
    (tag) =>
      marked({ movesMax: 1 }, async (trial) => {
        const keys = trial.keys.map((key) => key + tag);
        const other = await trial.another();
        const writes: Promise<void>[] = [];
        const work = async (tx: Transaction) => {
          await tx.getMany(keys);
          await tx.batch(keys.map((key) => put(key)));
          const write = asAnother(() => other.put(keys[0] ?? '', 'between'));
          writes.push(write);
          await giveWay(write, 300);
        };
        await trial.db.transaction(work, { attemptsMax: 15 }).finally(() => all(writes));
      }),
  ),

  'a transaction gets its turn on a key that it reads only after a conflict': async (trial) => {
    const keys = trial.keys.slice(0, 2).map((key) => `${key}{tag}`);
    const other = await trial.another();
    const writes: Promise<void>[] = [];
    const work = async (tx: Transaction) => {
      await tx.get(keys[0] ?? '');
      const between = keys.map((key) => asAnother(() => other.put(key, 'between')));
      writes.push(...between);
      await giveWay(all(between), 100);
      for (const key of keys) await tx.put(key, `${await tx.get(key)}!`);
    };
    await trial.db.transaction(work, { attemptsMax: 15 }).finally(() => all(writes));
  },

  'a transaction gets its turn on many busy keys': async (trial) => {
    const keys = times(20, (at) => `${trial.prefix}{tag}${at}`);
    const other = await trial.another();
    const ways = [
      (tx: Transaction) => tx.getMany(keys),
      async (tx: Transaction) => {
        for (const key of keys) await tx.get(key);
      },
    ];
    for (const read of trial.site.access.kind === 'connect' ? ways.slice(0, 1) : ways) {
      const writes: Promise<void>[] = [];
      const work = async (tx: Transaction) => {
        await tx.get(keys[0] ?? '');
        const between = keys.map((key) => asAnother(() => other.put(key, 'between')));
        writes.push(...between);
        await giveWay(all(between), 50);
        await read(tx);
      };
      await trial.db.transaction(work, { attemptsMax: 14 }).finally(() => all(writes));
    }
  },

  'the turn of a transaction holds up no write of other keys': async (trial) => {
    const [key] = trial.keys;
    const other = await trial.another();
    const writes: Promise<void>[] = [];
    let hadTurn = false;
    const work = async (tx: Transaction) => {
      await tx.put(key, `${await tx.get(key)}!`);
      let isWritten = false;
      writes.push(
        asAnother(() => other.put(key, 'between')).then(() => {
          isWritten = true;
        }),
      );
      // It is sent later, and goes to the same shard.
      await asAnother(() => other.put(keyIn(shardOf(key), `${trial.prefix}free-`), 'free'));
      hadTurn = !isWritten;
    };
    await trial.db.transaction(work, { attemptsMax: 15 }).finally(() => all(writes));
    assert.ok(hadTurn);
  },

  'the turn of a transaction holds up no read': marked({ forms: steady }, async (trial) => {
    const { db, keys, site } = trial;
    const [key] = keys;
    let ifVersion = 0;
    const conflict = once(async () => {
      await db.put(key, 'between');
      ifVersion = (await db.getEntry(key))?.version ?? 0;
    });
    let runs = 0;
    let waiting: Promise<unknown> | undefined;
    let isEarlier = false;
    const readOften = async (some: Keys, count: number) => {
      for (let read = 0; read < count; read++) {
        await db.getEntry(some[0]);
        await db.getMany([...some]);
      }
      return count;
    };
    await db.transaction(async (tx) => {
      await tx.put(key, `${await tx.get(key)}!`);
      if (++runs !== 2) return asAnother(conflict);
      const put = (to: Pick<Transaction, 'put'>) => to.put(key, 'later', { ifVersion });
      // A leader or an owner checks a conditional put by itself, without waiting for this turn.
      const isLocal = ['plain', 'memory'].includes(site.access.kind);
      const write = () => asAnother(() => (isLocal ? put(db) : db.transaction(put)));
      waiting = outcome(write);
      // Reads of other keys are the clock: a busy host delays them, too, and the turn does not.
      const reads = [
        asAnother(() => readOften(keys, 2)),
        asAnother(() => readOften(spreadKeys(`${key} other`), 10)),
      ];
      isEarlier = (await Promise.race(reads)) === 2;
      await all(reads);
    }, patient);
    assert.match(`${await waiting}`, /^(ok|THEMIS_VERSION_CONFLICT)$/);
    // A read in a thread can lose to reads from memory. But one that waits for the turn ends only
    // after its timeout, and then the waiting write causes a third run.
    assert.ok(isEarlier || runs === 2);
  }),

  'transactions on the same keys take turns': async ({ db, keys }) => {
    await fill(db, keys, '100');
    let runs = 0;
    const pairs = times(8, () => rotations(keys)).flat();
    await all(pairs.map(([from, to]) => transfer(db, from, to, patient, () => runs++)));
    assert.ok(runs <= 7 * pairs.length, `${runs} runs for ${pairs.length} transfers`);
  },
};
