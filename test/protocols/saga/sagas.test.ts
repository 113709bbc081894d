/** Sagas on a virtual clock: bad input, parking, counters, several users and limits. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SagaDatabase, SagaDefinition, SagaStep } from '../../../src/protocols/saga/index.ts';
import { endedKey, newRecord, openKey } from '../../../src/protocols/saga/saga-record.ts';
import { errorOf } from '../../../src/protocols/saga/saga-status.ts';
import { codeOf, messageOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { SagaWorld, type Tx } from './saga-world.ts';

type Step = SagaStep<unknown, Record<string, unknown>, Tx>;

const one = (step: Partial<Step>): SagaDefinition<unknown, Record<string, unknown>, Tx> => {
  return { steps: [{ name: 'only', run: () => 'done', ...step }] };
};

async function failureOf(work: Promise<unknown>): Promise<string> {
  return work.then(String, (error) => `${codeOf(error)}: ${messageOf(error)}`);
}

test('bad input is refused with what to do', async () => {
  const { sagas, until } = await new SagaWorld().begin();
  const register = (name: string, definition: unknown) => async () =>
    sagas.register(name, definition as ReturnType<typeof one>);
  const run = (name: string, input: unknown, id: unknown) => () =>
    sagas.run(name, input, id as string);
  const circular: Record<string, unknown> = {};
  circular['self'] = circular;
  sagas.register('known', one({}));
  sagas.register('other', one({}));
  sagas.register('long', one({ run: () => 'x'.repeat(limits.sagaBytesMax) }));
  await until(sagas.run('known', 1, 'taken'));
  const calls: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [register('', one({})), /name of a saga must be a string/],
    [register('x', undefined), /needs steps/],
    [register('x', { steps: [] }), /needs steps/],
    [register('x', { steps: [null] }), /name of a step/],
    [register('x', { steps: [...one({}).steps, ...one({}).steps] }), /two steps only/],
    [register('x', { steps: [{ name: 'a' }] }), /run must be a function/],
    [register('x', one({ attemptsMax: 0 })), /attemptsMax is 0/],
    [register('x', one({ timeoutMs: 0.5 })), /timeoutMs is 0.5/],
    [register('known', one({})), /registered already/],
    [run('unknown', 1, 's'), /not registered/],
    [run('known', 1, undefined), /id of a saga must be a string/],
    [run('known', 1, '\ud800'), /id of a saga contains half of a surrogate pair/],
    [run('known', circular, 's'), /cannot be written as JSON/],
    [run('known', 'x'.repeat(limits.sagaBytesMax), 's'), /store large values under keys/],
    [run('other', 1, 'taken'), /is one of known/],
    [() => sagas.resume('taken'), /No saga taken is parked/],
  ];
  for (const [call, expected] of calls) {
    const failure = await until(failureOf((async () => call())()));
    assert.match(failure, /^THEMIS_CONFIG_INVALID/);
    assert.match(failure, expected);
  }
  assert.match(await until(failureOf(sagas.run('long', 1, 'long'))), /COMPENSATED.*large values/);
  const big = { name: 'big', isPivot: true, run: () => 'x'.repeat(limits.sagaBytesMax) };
  sagas.register('past', { steps: [big] });
  const parked = await until(failureOf(sagas.run('past', 1, 'past')));
  assert.match(parked, /PARKED.*cannot go on: big: .*pass the keys\. Remove/);
});

test('a function that takes too long has failed, and changes nothing afterwards', async () => {
  const { db, sagas, until } = await new SagaWorld().begin();
  let goOn: () => void = () => undefined;
  const waits = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  let late = Promise.resolve('');
  const run: Step['run'] = ({ transaction, signal }) => {
    const work = waits.then(() => transaction((tx) => tx.put('late', 'yes')));
    late = failureOf(work).then((failure) => `${signal.aborted} ${failure}`);
    return work;
  };
  const compensate: Step['run'] = async ({ transaction }) => {
    goOn();
    await late;
    return transaction((tx) => tx.put('undone', 'yes'));
  };
  sagas.register('slow', one({ run, compensate, timeoutMs: 3_000 }));
  assert.match(await until(failureOf(sagas.run('slow', 1, 's'))), /COMPENSATED.*3000 ms/);
  assert.match(await until(late), /^true THEMIS_TRANSACTION_ENDED/);
  assert.equal(await db.iterator().all(), []);
});

test('a scan for abandoned sagas that keeps failing is a warning, once', async () => {
  const world = new SagaWorld();
  const { database } = await world.begin();
  const warnings: string[] = [];
  const note = ({ message }: Error) => warnings.push(message);
  process.on('warning', note);
  for (const code of ['THEMIS_UNAVAILABLE', 'THEMIS_RANGE_DAMAGED'] as const) {
    const list = (): never => {
      throw new ThemisError(code, code);
    };
    const sagas = world.runner(Object.assign(Object.create(database), { list }), true);
    sagas.register('order', one({}));
    await world.pass(3 * limits.sagaPollMs);
    await sagas.close();
  }
  process.off('warning', note);
  assert.equal(warnings, ['Sagas cannot go on, and are retried: THEMIS_RANGE_DAMAGED']);
});

test('what fails for good is parked, told, and goes on when it is resumed', async () => {
  const world = new SagaWorld();
  const { sagas, until } = await world.begin();
  let isWell = false;
  const undo = (): void => {
    if (!isWell) throw new RangeError('refund refused');
  };
  const run = (): never => {
    throw new RangeError('declined');
  };
  sagas.register('order', one({ run, compensate: undo }));
  assert.match(await until(failureOf(sagas.run('order', 1, 's'))), /PARKED.*refund refused/);
  const [parked] = await until(sagas.list());
  assert.is(`${parked?.state} ${parked?.step}`, 'parked only');
  assert.match(parked?.error ?? '', 'refund refused');
  assert.match(await until(failureOf(sagas.run('order', 1, 's'))), /PARKED/);
  isWell = true;
  await until(sagas.resume('s'));
  assert.match(await until(failureOf(sagas.run('order', 1, 's'))), /COMPENSATED.*declined/);
});

test('a compensation that the next version of the application lacks parks the saga', async () => {
  const world = new SagaWorld();
  const fail = (): never => {
    throw new RangeError('declined');
  };
  const first = await world.begin();
  first.sagas.register('order', one({ run: fail, compensate: fail }));
  assert.match(await first.until(failureOf(first.sagas.run('order', 1, 's'))), /PARKED/);
  const { sagas, until } = await world.begin();
  sagas.register('order', one({ run: fail }));
  await until(sagas.resume('s'));
  assert.match(await until(failureOf(sagas.run('order', 1, 's'))), /PARKED.*without `compensate`/);
});

test('a pivot whose transaction cannot be undone does not turn back', async () => {
  const { sagas, until } = await new SagaWorld().begin();
  const run: Step['run'] = async ({ transaction }) => {
    await transaction((tx) => tx.put('charged', 'yes'));
    throw Object.assign(Object.create(null), { code: 14 });
  };
  sagas.register('order', one({ run, isPivot: true }));
  assert.match(await until(failureOf(sagas.run('order', 1, 's'))), /^THEMIS_SAGA_PARKED/);
  assert.is((await until(sagas.get('s')))?.errorCode, 14);
});

test('closing does not wait for a database that does not answer', async () => {
  const world = new SagaWorld();
  const never = () => new Promise<never>(() => undefined);
  const sagas = world.runner({ update: never, transaction: never, async *list() {} }, false);
  sagas.register('order', one({}));
  void sagas.run('order', 1, 's');
  const closed = sagas.close().then(() => 'closed');
  await world.pass(limits.sagaReleaseMs);
  assert.is(await Promise.race([closed, 'waiting']), 'closed');
});

test('calls and outcomes are counted', async () => {
  const world = new SagaWorld();
  const { sagas, until } = await world.begin();
  const fail = (): never => {
    throw new RangeError('no');
  };
  let id = 0;
  sagas.register('good', one({}));
  sagas.register('bad', one({ run: fail, compensate: () => undefined }));
  sagas.register('worse', one({ run: fail, compensate: fail }));
  for (const name of ['good', 'good', 'bad', 'worse']) {
    await until(failureOf(sagas.run(name, 1, `${name} ${++id}`)));
  }
  const counts = ['transactions', 'steps', 'compensations'].map((name) => {
    const { series } = world.arena.read(`themis_saga_${name}_total`);
    return series.map(({ labels, value }) => `${labels['result']} ${value}`).join(', ');
  });
  assert.equal(counts, [
    'success 2, failure 1, parked 1',
    'success 2, failure 2',
    `success 1, failure ${limits.sagaAttemptsMax}`,
  ]);
  assert.is(
    world.arena.read('themis_saga_duration_seconds').series[0]?.counts.reduce((a, b) => a + b),
    3,
  );
});

test('closing ends the wait, and the next process goes on by itself', async () => {
  const world = new SagaWorld();
  const first = await world.begin();
  let calls = 0;
  const endless = () => {
    calls++;
    return new Promise(() => undefined);
  };
  first.sagas.register('order', one({ run: endless }));
  const begun = failureOf(first.sagas.run('order', 1, 's'));
  while (calls === 0) await first.until(first.sagas.list());
  await first.until(first.sagas.close());
  assert.match(await first.until(begun), /^THEMIS_CLOSED/);
  const second = await world.begin();
  second.sagas.register('order', one({}));
  while ((await second.until(second.sagas.get('s')))?.state !== 'completed');
});

/** A database whose calls wait while its process stands still. */
function pausable(database: SagaDatabase<Tx>) {
  let goOn: () => void = () => undefined;
  let isAwake = Promise.resolve();
  const paused: SagaDatabase<Tx> = {
    update: (work) => isAwake.then(() => database.update(work)),
    transaction: (work) => isAwake.then(() => database.transaction(work)),
    list: async function* (prefix) {
      await isAwake;
      yield* database.list(prefix);
    },
  };
  const pause = (): void => {
    isAwake = new Promise((resolve) => {
      goOn = resolve;
    });
  };
  return { database: paused, pause, wake: () => goOn() };
}

test('of several users one runs a saga, and another one goes on when it stops', async () => {
  const world = new SagaWorld();
  const { db, database, until } = await world.begin();
  const process = pausable(database);
  const [first, second] = [world.runner(process.database, false), world.runner(database, false)];
  const calls: string[] = [];
  let end: () => void = () => undefined;
  const slow: Step['run'] = ({ transaction }) => {
    calls.push('first');
    return new Promise((resolve, reject) => {
      end = () => transaction((tx) => tx.put('by', 'first')).then(resolve, reject);
    });
  };
  const quick: Step['run'] = ({ transaction }) => {
    calls.push('second');
    return transaction((tx) => tx.put('by', 'second'));
  };
  first.register('order', one({ run: slow, timeoutMs: 1_000_000 }));
  second.register('order', one({ run: quick }));
  const begun = first.run('order', 1, 's');
  while (calls.length === 0) await until(second.list());
  const asked = second.run('order', 1, 's');
  await world.pass(3 * limits.sagaAbandonedMs);
  assert.equal(calls, ['first'], 'it works, so nobody else does');
  process.pause();
  assert.equal(await until(asked), {});
  process.wake();
  end();
  assert.equal(await until(begun), {});
  assert.equal(calls, ['first', 'second']);
  assert.is(await db.get('by'), 'second');
});

test('the signal of a call fires when another user has taken its saga over', async () => {
  const world = new SagaWorld();
  const { database, until } = await world.begin();
  const process = pausable(database);
  const [first, second] = [world.runner(process.database, false), world.runner(database, false)];
  const signals: AbortSignal[] = [];
  const endless: Step['run'] = ({ signal }) => new Promise(() => signals.push(signal));
  first.register('order', one({ run: endless, timeoutMs: 1_000_000 }));
  second.register('order', one({}));
  const begun = first.run('order', 1, 's');
  while (signals.length === 0) await until(second.list());
  await world.pass(3 * limits.sagaPollMs);
  assert.is(signals[0]?.aborted, false);
  process.pause();
  await until(second.run('order', 1, 's'));
  process.wake();
  assert.equal(await until(begun), { only: 'done' });
  assert.is(codeOf(signals[0]?.reason), 'THEMIS_TRANSACTION_ENDED');
});

test('a saga is taken over when its time is up, however the reads of the polls vary', async () => {
  const world = new SagaWorld();
  const { database, sagas, until } = await world.begin();
  sagas.register('order', one({ run: () => new Promise(() => undefined), timeoutMs: 1_000_000 }));
  void sagas.run('order', 1, 's');
  while ((await until(sagas.list())).length === 0);
  const records: (readonly [string, Uint8Array])[] = [];
  const read = async () => {
    for await (const bytes of database.list('open/')) records.push(bytes);
  };
  await until(read());
  let [lists, claims] = [0, 0];
  const slowAtFirst: SagaDatabase<Tx> = {
    async *list() {
      if (++lists === 1) world.clock.advance(1_000);
      yield* records;
    },
    transaction: (work) => database.transaction(work),
    update: () => new Promise(() => claims++),
  };
  world.runner(slowAtFirst, false).register('order', one({ run: () => undefined }));
  await new Promise((resolve) => setImmediate(resolve));
  await world.pass(limits.sagaAbandonedMs - 1_000);
  assert.is(claims, 0);
  await world.pass(2_000);
  assert.is(claims, 1);
});

test('a saga that failed without a thrown error has a cause, too', () => {
  const own = { id: 's', name: 'order', input: 1, steps: ['pay'], runner: '', begunMs: 0 };
  const error = 'pay: the process ended 6 times during its call';
  const states = [
    { kind: 'compensated' },
    { kind: 'parked', direction: 'running', step: 0, error },
  ] as const;
  for (const state of states) {
    const { cause } = errorOf({ ...newRecord(own), state, error }, undefined);
    assert.is(cause instanceof Error && cause.message, error);
  }
});

test('a saga that cannot go on keeps no other one from it', async () => {
  const world = new SagaWorld();
  const before = await world.begin();
  before.sagas.register('order', one({ run: () => new Promise(() => undefined) }));
  for (const id of ['a', 'b']) void before.sagas.run('order', 1, id);
  while ((await before.until(before.sagas.list())).length < 2);
  const { database, until } = await world.begin();
  const failing: SagaDatabase<Tx> = {
    list: (prefix) => database.list(prefix),
    transaction: (work) => database.transaction(work),
    update: (work) =>
      database.update(async (records) => {
        const get = async (key: string) => {
          if (key === 'open/{a}') throw new ThemisError('THEMIS_STATE_CORRUPT', 'damaged');
          return records.get(key);
        };
        return work({ get, put: records.put.bind(records), del: records.del.bind(records) });
      }),
  };
  const sagas = world.runner(failing, true);
  sagas.register('order', one({}));
  assert.equal(await until(sagas.run('order', 1, 'b')), { only: 'done' });
});

/** Records alone, without the limits of a small disk. */
function recordsInMemory(): SagaDatabase<Tx> {
  const all = new Map<string, Uint8Array>();
  const records = {
    get: async (key: string) => all.get(key),
    put: (key: string, value: Uint8Array) => all.set(key, value),
    del: (key: string) => all.delete(key),
  };
  return {
    update: (work) => work(records),
    transaction: () => Promise.reject(new Error('no keys here')),
    async *list() {
      yield* all.entries();
    },
  };
}

test('a saga that its input fills turns back all the same', async () => {
  const sagas = new SagaWorld().runner(recordsInMemory(), true);
  const run = () => Promise.reject(new Error('x'.repeat(2_000)));
  const compensated: unknown[] = [];
  sagas.register('full', one({ run, compensate: ({ id }) => compensated.push(id) }));
  const begin = (bytes: number) => failureOf(sagas.run('full', 'x'.repeat(bytes), 'id'));
  let bytes = limits.sagaBytesMax;
  let failure = await begin(bytes);
  for (; failure.startsWith('THEMIS_CONFIG_INVALID'); failure = await begin(bytes)) bytes -= 20;
  assert.match(failure, /^THEMIS_SAGA_COMPENSATED/);
  assert.equal(compensated, ['id']);
});

test('sagas that begin at once are counted, too', async () => {
  const never = () => new Promise<never>(() => undefined);
  const slow: SagaDatabase<Tx> = { update: never, transaction: never, async *list() {} };
  const sagas = new SagaWorld().runner(slow, true);
  sagas.register('order', one({}));
  for (let i = 0; i < limits.sagasAtOnce; i++) void sagas.run('order', 1, `${i}`);
  assert.match(await failureOf(sagas.run('order', 1, 'more')), /^THEMIS_OVERLOADED/);
});

test('junk under the key of a saga is named, hides no other saga, and can be deleted', async () => {
  const world = new SagaWorld();
  const { database, sagas, until } = await world.begin();
  const junk = database.update(async (records) => {
    records.put(openKey('a'), Buffer.from('junk'));
    records.put(endedKey('b'), Buffer.from('{}'));
  });
  await until(junk);
  sagas.register('order', one({ run: () => 1 }));
  sagas.register('slow', one({ run: () => new Promise(() => undefined) }));
  void sagas.run('slow', 1, 'c');
  await until(sagas.run('order', 1, 'd'));
  const listed = (await until(sagas.list())).map(({ id, state }) => `${id} ${state}`);
  assert.equal(listed, ['a parked', 'c running']);
  for (const id of ['a', 'b']) {
    const failure = await until(failureOf(sagas.run('order', 1, id)));
    assert.match(failure, `Saga ${id} cannot be read`);
    await until(sagas.delete(id));
    await until(sagas.run('order', 1, id));
  }
});

test('a finished saga keeps its input and results for seven days, also after a clear', async () => {
  const world = new SagaWorld();
  const { db, database, sagas, until } = await world.begin();
  const stored = async () => {
    const record = await until(database.update((records) => records.get(endedKey('id'))));
    return `${record ?? ''}`;
  };
  sagas.register('order', one({ run: () => 'the result' }));
  await until(sagas.run('order', 'the input', 'id'));
  await until(db.clear());
  const hourMs = 3_600_000;
  world.clock.advance((7 * 24 - 1) * hourMs);
  assert.match(await stored(), /the input.*the result/);
  world.clock.advance(hourMs);
  await world.pass(5_000);
  assert.is(await stored(), '');
});

test.run();
