/** A store that is open can be used by other processes, by the socket in its folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { attach, open, type Themis, type Transaction } from '../../../../src/api/database/index.ts';
import { declareCommand } from '../../../../src/network/session/index.ts';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { acquireFolderLock } from '../../../../src/store/core/index.ts';
import { codeOfFailure, hasCode } from '../../../fixtures/failures.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const small = { segmentBytes: 1 << 20, computeThreads: 1, deviceThreads: 1 };

async function attached(folder: string): Promise<Themis> {
  const caller = await attach(folder);
  if (typeof caller === 'string') throw new RangeError(caller);
  return caller;
}

/** Runs `use` with a store, and with the same store as another process has it. */
async function both(
  folder: string,
  use: (owner: Themis, caller: Themis) => Promise<void>,
): Promise<void> {
  const owner = await open(folder, small);
  const caller = await attached(folder);
  try {
    await use(owner, caller);
  } finally {
    await caller.close();
    await owner.close();
  }
}

test('a write returns the version that the owner reads', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    const first = await caller.putVersioned('a', 'one');
    const second = await caller.putVersioned('a', 'two', { ifVersion: first });
    assert.is((await owner.getEntry('a'))?.version, second);
  });
});

test('reads and writes are those of the owner, whatever their size', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    const large = 'large '.repeat(500_000);
    await owner.put('a', 'of the owner');
    await caller.put('b', 'of the caller');
    await caller.put('large', large);
    await caller.batch([
      { type: 'put', key: 'c', value: 'é' },
      { type: 'del', key: 'absent' },
    ]);
    const all = [
      ['a', 'of the owner'],
      ['b', 'of the caller'],
      ['c', 'é'],
      ['large', large],
    ];
    assert.equal(await owner.iterator().all(), all);
    assert.equal(await caller.iterator().all(), all);
    assert.equal(await caller.keys({ gt: 'a', reverse: true, limit: 2 }).all(), ['large', 'c']);
    assert.equal(await caller.getMany(['large', 'absent']), [large, undefined]);
    assert.equal(await caller.stat('large'), await owner.stat('large'));
    assert.equal((await caller.health()).devices.length, 6);
    assert.is((await caller.scrub()).documentsScanned, 1);
    await caller.del('large');
    await caller.clear({ lt: 'b' });
    assert.equal(await owner.keys().all(), ['b', 'c']);
  });
});

test('a snapshot, an iterator and a backup of a caller are of one moment', async () => {
  const folder = temporaryFolder();
  await both(join(folder, 'db'), async (owner, caller) => {
    for (let i = 0; i < 2000; i++) owner.put(`${i}`, 'early');
    await owner.put('last', 'early');
    const snapshot = caller.snapshot();
    const iterator = caller.values();
    await caller.put('last', 'late');
    assert.is(await caller.get('last', { snapshot }), 'early');
    assert.is((await iterator.all()).filter((value) => value === 'late').length, 0);
    await snapshot.close();
    assert.is((await caller.backup(join(folder, 'backup'))).entries, 2001);
  });
  const copy = await open(join(folder, 'backup'));
  assert.is(await copy.get('last'), 'late');
  await copy.close();
});

test('values expire as on the owner', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    const hour = { ttlMs: 3_600_000 };
    await caller.put('small', 'value', hour);
    await caller.putStream('large', Readable.from([Buffer.alloc(100_000)]), hour);
    const options = { expiries: true, values: false };
    const entries: unknown[] = await owner.iterator(options).all();
    assert.ok(entries.every((entry) => Array.isArray(entry) && entry[2] > hour.ttlMs));
    assert.equal(await caller.iterator(options).all(), entries);
  });
});

test('a value that is cut off replaces nothing', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    await owner.put('film', 'old');
    const cut = (async function* () {
      yield Buffer.alloc(200_000);
      throw new RangeError('the upload was cut off');
    })();
    await caller.putStream('film', cut).then(
      () => assert.unreachable(),
      (error) => {
        assert.instance(error, RangeError);
      },
    );
    assert.is(await owner.get('film'), 'old');
  });
});

test('a transaction of a caller runs again when the owner writes what it has read', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    await owner.put('a', '1');
    let runs = 0;
    const result = await caller.transaction(async (tx) => {
      const value = Number(await tx.get('a'));
      if (++runs === 1) await owner.put('a', '10');
      await tx.put('a', `${value + 1}`);
      await tx.put('b', 'new');
      return [await tx.get('a'), await tx.keys().all()];
    });
    assert.equal(result, ['11', ['a', 'b']]);
    assert.is(runs, 2);
    assert.equal(await owner.getMany(['a', 'b']), ['11', 'new']);
    const entry = await caller.getEntry('a');
    assert.equal(entry, await owner.getEntry('a'));
    await caller.put('a', 'conditional', { ifVersion: entry?.version ?? 0 });
    assert.is(
      await codeOfFailure(caller.put('a', 'late', { ifVersion: entry?.version ?? 0 })),
      'THEMIS_VERSION_CONFLICT',
    );
    const failed = new RangeError('of the callback');
    const thrown = caller.transaction(async (tx) => {
      await tx.put('a', 'never');
      throw failed;
    });
    assert.is(await thrown.catch((error: unknown) => error), failed);
    assert.is(await owner.get('a'), 'conditional');
  });
});

test('transactions of a caller span the shards of a store with replicas', async () => {
  const folder = temporaryFolder();
  const owner = await open(folder, { ...small, replicas: 3, shards: 4 });
  const caller = await attached(folder);
  const keys = [...'abcdefgh'];
  await owner.batch(keys.map((key) => ({ type: 'put', key, value: '100' })));
  const patient = { timeoutMs: 600_000 };
  const total = (values: string[]) => values.reduce((sum, value) => sum + Number(value), 0);
  const work = (['two-phase', 'percolator', 'three-phase'] as const).flatMap((protocol) => {
    return [owner, caller].map(async (db) => {
      for (const [at, key] of keys.entries()) {
        const to = keys[(at + 3) % keys.length] ?? '';
        const transfer = (tx: Transaction) =>
          Promise.all([tx.increment(key, -7), tx.increment(to, 7)]);
        await db.transaction(transfer, { ...patient, protocol });
        assert.is(total(await caller.transaction((tx) => tx.values().all(), patient)), 800);
      }
    });
  });
  try {
    await Promise.all(work);
    assert.equal(await owner.values().all(), Array(8).fill('100'));
    const ifVersion = (await caller.getEntry('a'))?.version ?? 0;
    const version = await caller.putVersioned('a', 'new', { ifVersion });
    assert.is((await owner.getEntry('a'))?.version, version);
    const large = 'large '.repeat(500_000);
    await caller.transaction((tx) => tx.put('b', large), patient);
    assert.is(await caller.transaction((tx) => tx.get('b'), patient), large);
  } finally {
    await Promise.allSettled(work);
    await caller.close();
    await owner.close();
  }
});

test('a caller watches the commits of the owner, from its call on', async () => {
  await both(temporaryFolder(), async (owner, caller) => {
    await owner.put('before', '0');
    const watch = caller.watch();
    await caller.put('a', '1');
    await owner.batch([
      { type: 'put', key: 'b', value: '2' },
      { type: 'del', key: 'a' },
    ]);
    const seen = [(await watch.next()).value?.changes, (await watch.next()).value?.changes];
    const next = watch.next();
    await owner.put('c', '3');
    seen.push((await next).value?.changes);
    assert.equal(seen, [
      [{ type: 'put', key: 'a', value: '1' }],
      [
        { type: 'put', key: 'b', value: '2' },
        { type: 'del', key: 'a' },
      ],
      [{ type: 'put', key: 'c', value: '3' }],
    ]);
    const waiting = watch.next();
    await watch.close();
    assert.is((await waiting).done, true);
  });
});

test('a caller gets an ordered watch only where the owner would', async () => {
  for (const layout of [{}, { replicas: 1, shards: 2 }]) {
    const folder = temporaryFolder();
    const owner = await open(folder, { ...small, ...layout });
    const caller = await attached(folder);
    const started = async (prefix: string) => {
      const watch = caller.watch({ prefix, ordered: true });
      const code = await watch.started().then(() => 'ok', codeOf);
      await watch.close();
      return code;
    };
    try {
      assert.is(await started('!{outbox}!'), 'ok');
      assert.is(await started('{user}:'), 'shards' in layout ? 'THEMIS_ACROSS_SHARDS' : 'ok');
    } finally {
      await caller.close();
      await owner.close();
    }
  }
});

test('getSync is refused with what to do', async () => {
  await both(temporaryFolder(), async (_, caller) => {
    assert.throws(() => caller.getSync('a'), /use get\(\)/);
  });
});

test('the socket is there while somebody is connected, however deep the folder lies', async () => {
  const folder = join(temporaryFolder(), 'deep'.repeat(30));
  await both(folder, async (owner, caller) => {
    assert.ok(existsSync(join(folder, 'socket')));
    await caller.put('a', 'b');
    assert.is(await owner.get('a'), 'b');
  });
  assert.not.ok(existsSync(join(folder, 'socket')));
});

test('the socket of an owner that was killed is replaced', async () => {
  const folder = temporaryFolder();
  const script = `require('net').createServer().listen('${folder}/socket', () => console.log(1))`;
  const killed = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'ignore'] });
  await once(killed.stdout, 'data');
  killed.kill('SIGKILL');
  await once(killed, 'close');
  assert.ok(existsSync(join(folder, 'socket')));
  mkdirSync(join(folder, 'db'));
  const owner = await open(join(folder, 'db'), small);
  renameSync(join(folder, 'socket'), join(folder, 'db', 'socket'));
  const caller = await attached(join(folder, 'db'));
  await caller.put('a', 'b');
  assert.is(await owner.get('a'), 'b');
  await caller.close();
  await owner.close();
});

test('a store that closes ends its callers with an error, and waits for none', async () => {
  const folder = temporaryFolder();
  const owner = await open(folder, small);
  await owner.put('a', 'b');
  const caller = await attached(folder);
  const iterator = caller.iterator();
  await iterator.next();
  await owner.close();
  assert.is(await codeOfFailure(caller.get('a')), 'THEMIS_CLOSED');
  assert.is(await codeOfFailure(caller.put('a', 'c')), 'THEMIS_CLOSED');
  for (const name of ['health', 'events', 'metrics', 'slo'] as const) {
    assert.is(await codeOfFailure(caller[name]()), 'THEMIS_CLOSED', name);
  }
  await caller.close();
});

test('callers keep no owner alive', async () => {
  const folder = temporaryFolder();
  const entry = new URL('../../../../src/index.ts', import.meta.url);
  const script = `import('${entry}').then(async ({ open }) => {
    await open('${folder}');
    console.log('open');
    process.stdin.once('data', () => process.stdin.destroy());
  })`;
  const owner = spawn(process.execPath, ['-e', script], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(owner.stdout, 'data');
  const caller = await attached(folder);
  const ended = once(owner, 'exit');
  owner.stdin.write('end');
  assert.equal(await ended, [0, null]);
  await caller.close();
});

test('callers that are left open do not keep their own process alive', async () => {
  const folder = temporaryFolder();
  const owner = await open(folder, small);
  const entry = new URL('../../../../src/api/database/index.ts', import.meta.url);
  const script = `import('${entry}').then(async ({ attach }) => {
    const caller = await attach('${folder}');
    await caller.put('a', 'b');
    await caller.iterator().next();
  })`;
  const stdio = ['ignore', 'ignore', 'inherit'] as const;
  const left = spawn(process.execPath, ['-e', script], { stdio: [...stdio], timeout: 60_000 });
  assert.equal(await once(left, 'exit'), [0, null]);
  assert.is(await owner.get('a'), 'b');
  await owner.close();
});

test('a process that takes no calls is no error: the folder may be free soon', async () => {
  const folder = temporaryFolder();
  const lock = await acquireFolderLock(folder);
  assert.is(await attach(folder), 'silent');
  await lock.release();
});

test('a script gets LEVEL_LOCKED, which names the option that reaches the store', async () => {
  for (const layout of [{}, { replicas: 1, shards: 2 }]) {
    const folder = temporaryFolder();
    const owner = await open(folder, { ...small, ...layout });
    for (const options of [{}, { readOnly: true }]) {
      const error = await open(folder, options).catch((thrown: unknown) => thrown);
      assert.ok(hasCode('LEVEL_LOCKED', 'attach: true')(error), String(error));
    }
    const script = await open(folder, { attach: true, sublevel: 'app', valueEncoding: 'json' });
    await script.put('a', { by: 'the script' });
    assert.is(await owner.sublevel('app').get('a'), '{"by":"the script"}');
    assert.is(Reflect.get(script.supports, 'getSync'), false);
    await script.close();
    assert.is(await owner.count(), 1);
    await owner.close();
  }
});

test('attach opens a free folder, and reaches its next owner at the next open', async () => {
  const folder = temporaryFolder();
  const script = await open(folder, { ...small, attach: true });
  await script.put('a', '1');
  await script.close();
  const owner = await open(folder, small);
  await script.open();
  await script.put('a', `${await script.get('a')}2`);
  assert.is(await owner.get('a'), '12');
  await owner.close();
  assert.is(await codeOfFailure(script.get('a')), 'THEMIS_CLOSED');
  await script.close();
});

test('attach honours or refuses each option of a handle, and needs no archive', async () => {
  const [folder, archive] = [temporaryFolder(), temporaryFolder()];
  const owner = await open(folder, { ...small, archive });
  const reader = await open(folder, { attach: true, readOnly: true });
  const writer = await open(folder, { attach: true });
  await writer.put('a', '1');
  assert.is(await reader.get('a'), '1');
  const refused = [
    reader.put('a', '2'),
    reader.transaction((tx) => tx.put('a', '2')),
    open(folder, { attach: true, errorIfExists: true }),
    open(folder, { attach: true, shared: true }),
  ];
  assert.equal(await Promise.all(refused.map(codeOfFailure)), [
    'THEMIS_READ_ONLY',
    'THEMIS_READ_ONLY',
    'THEMIS_FOLDER_INVALID',
    'THEMIS_CONFIG_INVALID',
  ]);
  for (const db of [reader, writer, owner]) await db.close();
  // A program must ship its writes, and a script leaves that to the program's next open.
  assert.is(await codeOfFailure(open(folder)), 'THEMIS_CONFIG_INVALID');
  await (await open(folder, { attach: true })).close();
});

test('attach waits for a process that has the lock and takes no calls', async () => {
  const folder = temporaryFolder();
  await (await open(folder, small)).close();
  const lock = await acquireFolderLock(folder);
  const opening = open(folder, { ...small, attach: true });
  assert.is(await attach(folder), 'silent');
  await lock.release();
  await (await opening).close();
});

test('a command serves those who use its store to their end', async () => {
  const folder = temporaryFolder();
  const owner = await open(folder, small);
  declareCommand();
  const caller = await attached(folder); // After the time in which a command is left alone.
  const closed = owner.close();
  await caller.put('a', 'b');
  await caller.close();
  await closed;
  const again = await open(folder, small);
  assert.is(await again.get('a'), 'b');
  await again.close();
});

test.run();
