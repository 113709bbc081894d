/** docs/learn/SAGAS.md. */
import * as assert from 'uvu/assert';
import { type SagaStep, type Themis, ThemisError, type Transaction } from '../../src/index.ts';
import { runChild } from './run-child.ts';
import {
  all,
  alone,
  asAnother,
  type Check,
  codeOf,
  failure,
  gate,
  MiB,
  marked,
  outcome,
  refused,
  type Topic,
  type Trial,
  times,
  until,
  wrong,
} from './trial.ts';

type Step = SagaStep<unknown, Record<string, unknown>, Transaction>;

const compensated = 'THEMIS_SAGA_COMPENSATED';
const abandonedMs = 20_000;
const fail = () => Promise.reject(failure('DECLINED'));

/** Registers steps under the prefix of the trial; the result runs them, with that as the id. */
function saga(db: Themis, prefix: string, ...steps: readonly Partial<Step>[]) {
  const named = steps.map((step, at) => ({ name: `s${at}`, run: () => at, ...step }));
  db.registerSaga<unknown, Record<string, unknown>>(prefix, { steps: named });
  return (input: unknown = null, id = prefix) => db.saga(prefix, input, { id });
}

/** A step that waits until the database closes. */
function waiting(): Partial<Step> & { readonly called: Promise<AbortSignal> } {
  let run: Step['run'] = () => undefined;
  const called = new Promise<AbortSignal>((resolve) => {
    run = ({ signal }) => {
      resolve(signal);
      return gate().opened;
    };
  });
  return { run, called, timeoutMs: 600_000 };
}

/** Begins a saga and restarts the program during its step. */
async function interrupt({ db, site, prefix }: Trial): Promise<Themis> {
  const step = waiting();
  const ended = outcome(saga(db, prefix, step)());
  const signal = await step.called;
  const again = await site.reopen();
  assert.equal([await ended, signal.aborted], ['THEMIS_CLOSED', true]);
  return again;
}

/**
 * Resolves after a scan for unfinished sagas, which has called the steps of the sagas that it took
 * over. A call with the id of an ended saga waits for such a scan.
 */
async function scanned(db: Themis, prefix: string): Promise<void> {
  const run = saga(db, `${prefix} scan`, {});
  await run();
  await run();
}

const afterKill: Check = async (trial) => {
  const {
    prefix,
    keys: [a],
  } = trial;
  const spawnedMs = performance.now();
  const { db, lines } = await runChild(trial, 'saga', 1);
  let isResumed = false;
  const second: Step['run'] = async ({ key, transaction }) => {
    isResumed = true;
    await transaction((tx) => tx.update(a, (calls = '') => `${calls}|`));
    return key;
  };
  const run = saga(db, prefix, { name: 'first', run: fail }, { name: 'second', run: second });
  const isAtOnce = trial.meant('Saga of a process that died goes on') === 'at once';
  if (isAtOnce) {
    await scanned(db, prefix);
    assert.ok(isResumed, 'it is not left to be abandoned');
  }
  await until('it ends unasked', async () => (await db.sagas.get(prefix))?.state === 'completed');
  // A lower bound, which a slow host cannot break.
  const hasWaited = performance.now() - spawnedMs >= abandonedMs;
  if (!isAtOnce) assert.ok(hasWaited, 'it is left to its owner at first');
  assert.equal([await run(), await db.get(a)], [{ first: 'by the child', second: lines[0] }, '|']);
};

export const sagas: Topic = {
  'a step may be an instance of a class': async ({ db, prefix }) => {
    class Reserve {
      readonly name = 'reserve';
      readonly calls: string[] = [];
      run(): void {
        this.calls.push('run');
      }
      compensate(): void {
        this.calls.push('compensate');
      }
    }
    const step = new Reserve();
    db.registerSaga(prefix, { steps: [step, { name: 'charge', run: fail }] });
    await refused(compensated, db.saga(prefix, null, { id: prefix }));
    assert.equal([...new Set(step.calls)], ['run', 'compensate']);
  },

  'the first call gets the result of its transaction, and a repeat its JSON': async (trial) => {
    const seen: unknown[] = [];
    const run: Step['run'] = async ({ transaction }) => {
      seen.push(await transaction(() => new Date(0)));
      return seen.length === 1 ? fail() : null;
    };
    await saga(trial.db, trial.prefix, { run, attemptsMax: 2 })();
    assert.equal([seen[0], seen.at(-1)], [new Date(0), new Date(0).toJSON()]);
  },

  'a new process goes on after a kill, and repeats no transaction': marked(
    { isAlone: true, forms: ['plain', 'replicas'] },
    afterKill,
  ),
  'another client goes on after a kill, and repeats no transaction': marked(
    { forms: ['connect', 'shared'], isSlow: true },
    afterKill,
  ),

  'steps get the id, the input and earlier results, and results come by name': async ({
    db,
    prefix,
  }) => {
    const run: Step['run'] = ({ id, input, results }) => ({
      id,
      input,
      before: Object.keys(results),
    });
    const results = await saga(db, prefix, { run }, { run })([7]);
    assert.equal(results, {
      s0: { id: prefix, input: [7], before: [] },
      s1: { id: prefix, input: [7], before: ['s0'] },
    });
    const status = await db.sagas.get(prefix);
    assert.equal([status?.state, status?.input, status?.results], ['completed', [7], results]);
    assert.is(await db.sagas.get(`${prefix}other`), undefined);
  },

  'a step waits for a transaction that it has not awaited': async ({ db, prefix, keys: [a] }) => {
    const run: Step['run'] = ({ transaction }) => {
      void transaction(async (tx) => {
        await asAnother(() => db.put(`${a}-slow`, 'v'));
        await tx.put(a, 'v');
      });
    };
    await saga(db, prefix, { run })(1);
    assert.is(await db.get(a), 'v');
  },

  'the same id gives the first outcome, at once or later': async ({ db, prefix }) => {
    const calls: string[] = [];
    const run = saga(db, prefix, {
      run: ({ input, key }) => calls.push(key) && (input === 'bad' ? fail() : input),
    });
    const outcomes = [...(await all([run(1), run(1)])), await run(1)];
    assert.equal(
      outcomes,
      times(3, () => ({ s0: 1 })),
    );
    assert.is(new Set(outcomes).size, 3, 'each caller has its own copy');
    for (let call = 0; call < 2; call++) await refused(compensated, run('bad', `${prefix}2`));
    assert.is(new Set(calls).size, 2);
    assert.is(calls.length, 2);
  },

  'only a saga that has ended can be deleted, which frees its id': async ({ db, prefix }) => {
    const run = saga(db, prefix, { run: ({ id }) => outcome(db.sagas.delete(id)) });
    for (const input of [1, 2]) {
      assert.equal(await run(input), { s0: 'THEMIS_CONFIG_INVALID' });
      for (let call = 0; call < 2; call++) await db.sagas.delete(prefix);
      assert.is(await db.sagas.get(prefix), undefined);
    }
  },

  'the same id with another input is refused, at once or later': async ({ db, prefix }) => {
    const run = saga(db, prefix, { run: ({ input }) => input });
    const order = { item: 'tea', at: new Date(0) };
    const other = () => refused('THEMIS_CONFIG_INVALID', run({ ...order, item: 'milk' }));
    const [first] = await Promise.all([run(order), other()]);
    await other();
    assert.equal(await run({ at: order.at, item: 'tea', note: undefined }), first);
  },

  'an input or a result that JSON would destroy is refused': async ({ db, prefix }) => {
    const values = [new Set(['tea']), { cents: Number.NaN }, [{ charge: Promise.resolve(1) }]];
    const run = saga(db, prefix, { run: ({ input }) => values[input as number] });
    for (const [at, value] of values.entries()) {
      await refused('THEMIS_CONFIG_INVALID', run(value, prefix + at));
      await refused(compensated, run(at, prefix + at));
    }
  },

  'a step may end with the response of a fetch': async ({ db, prefix }) => {
    assert.is(await outcome(saga(db, prefix, { run: () => new Response('sent') })()), 'ok');
  },

  'a failed step is compensated, and then the earlier ones': async ({
    db,
    prefix,
    keys: [a, b],
  }) => {
    const [ran, undone] = [[] as string[], [] as string[]];
    const step = (key: string, work?: Step['run']): Partial<Step> => ({
      run: (context) =>
        ran.push(context.key) &&
        (work?.(context) ?? context.transaction((tx) => tx.put(key, 'done'))),
      compensate: (context) => {
        assert.is.not(context.key, context.runKey);
        undone.push(context.runKey);
        return context.transaction((tx) => tx.put(key, 'undone'));
      },
    });
    await refused(compensated, saga(db, prefix, step(a), step(b, fail), step(b))());
    assert.equal([ran.length, [...new Set(undone)]], [2, ran.toReversed()]);
    assert.equal(
      await db.getMany([a, b]),
      ['undone', undefined],
      'only what took effect is undone',
    );
  },

  'a step is called attemptsMax times with one key, and its transaction runs once': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    const calls: string[] = [];
    const run: Step['run'] = async ({ key, transaction }) => {
      calls.push(`${key} ${await transaction((tx) => tx.update(a, (count = '') => `${count}|`))}`);
      return fail();
    };
    await refused(compensated, saga(db, prefix, { run, attemptsMax: 3 })());
    assert.equal([calls.length, new Set(calls).size, await db.get(a)], [3, 1, '|']);
  },

  'the transaction of a step takes options, and a saga no lease': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    const lease = await db.lease(prefix, { ttlMs: 60_000 });
    await lease.release();
    const cases = [
      [{ lease }, 'THEMIS_FENCED'],
      [{ signal: AbortSignal.abort() }, 'THEMIS_ABORTED'],
      [{ timeoutMs: 0 }, 'THEMIS_CONFIG_INVALID'],
    ] as const;
    const steps = cases.map(([options]): Partial<Step> => {
      return { run: ({ transaction }) => outcome(transaction((tx) => tx.put(a, 'v'), options)) };
    });
    const results = await saga(db, prefix, ...steps)();
    assert.equal(
      [Object.values(results), await db.get(a)],
      [cases.map(([, code]) => code), undefined],
    );
    const fenced = { id: `${prefix}2`, lease };
    await refused('THEMIS_CONFIG_INVALID', db.saga(prefix, null, fenced));
  },

  'the transaction of a step ends after attemptsMax conflicts': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    let calls = 0;
    const work = async (tx: Transaction) => {
      await tx.get(a);
      await asAnother(() => db.put(a, `beside ${++calls}`));
      await tx.put(a, 'v');
    };
    const run: Step['run'] = ({ transaction }) => outcome(transaction(work, { attemptsMax: 2 }));
    assert.equal(
      [await saga(db, prefix, { run })(), calls],
      [{ s0: 'THEMIS_TRANSACTION_CONFLICT' }, 2],
    );
  },

  'a function has one transaction': async ({ db, prefix, keys: [a, b] }) => {
    const run: Step['run'] = async ({ transaction }) => {
      for (const key of [a, b]) await transaction((tx) => tx.put(key, 'v'));
    };
    await refused(compensated, saga(db, prefix, { run })());
    assert.is(await db.get(b), undefined);
  },

  'a step that exceeds timeoutMs fails, gets its signal and writes nothing later': async ({
    db,
    prefix,
    keys: [a],
  }) => {
    const over = gate();
    let late = Promise.resolve('');
    const run: Step['run'] = ({ signal, transaction }) => {
      late = over.opened.then(
        async () => `${signal.aborted} ${await outcome(() => transaction((tx) => tx.put(a, 'v')))}`,
      );
      return late;
    };
    await refused(compensated, saga(db, prefix, { run, timeoutMs: 20 })());
    over.open();
    assert.equal([await late, await db.get(a)], ['true THEMIS_TRANSACTION_ENDED', undefined]);
  },

  'after the pivot a step is repeated, and a compensation always is': async ({ db, prefix }) => {
    const calls: string[] = [];
    const flaky = (name: string) => () => (calls.push(name) % 3 === 0 ? name : fail());
    const compensate = flaky('compensate');
    const forward = saga(db, prefix, { isPivot: true, compensate }, { run: flaky('run') });
    assert.equal(await forward(), { s0: 0, s1: 'run' });
    await refused(compensated, saga(db, `${prefix}2`, { run: fail, compensate })());
    assert.equal(calls, [...times(3, () => 'run'), ...times(3, () => 'compensate')]);
  },

  'a pivot whose result cannot be stored parks its saga, which never turns back': async ({
    db,
    prefix,
  }) => {
    for (const [id, result] of [
      ['no JSON', 1n],
      ['too long', 'x'.repeat(MiB)],
    ] as const) {
      const calls = [() => result, fail, () => 'charged'];
      const pivot = { isPivot: true, run: () => calls.shift()?.() };
      const run = saga(db, prefix + id, { compensate: () => calls.splice(0) }, pivot);
      await refused('THEMIS_SAGA_PARKED', run());
      await db.sagas.resume(prefix + id);
      assert.equal(await run(), { s0: 0, s1: 'charged' });
    }
  },

  'a transaction that is nested in that of a step is refused': async ({ db, prefix }) => {
    const run = saga(db, prefix, {
      run: ({ transaction }) => transaction(() => db.update(prefix, () => 'nested')),
    });
    const cause = await run().catch((error: Error) => error.cause);
    assert.equal([codeOf(cause), await db.get(prefix)], ['THEMIS_TRANSACTION_NESTED', undefined]);
  },

  'a pivot that timed out once is never turned back': async ({ db, prefix }) => {
    const calls = [() => gate().opened, fail, () => 'charged'];
    const pivot = { isPivot: true, timeoutMs: 50, run: () => calls.shift()?.() };
    const run = saga(db, prefix, { compensate: () => calls.splice(0) }, pivot);
    assert.equal(await run(), { s0: 0, s1: 'charged' });
  },

  'the transaction of a compensation runs once if its step took effect': async ({ db, prefix }) => {
    const runs: readonly (readonly [name: string, undone: string | undefined, Step['run']])[] = [
      ['returns', '1', () => 'charged'],
      ['returns no JSON', '1', () => 1n],
      ['returns too much', '1', () => 'x'.repeat(MiB)],
      ['commits', '1', ({ transaction }) => transaction(() => undefined)],
      ['commits and fails', '1', ({ transaction }) => transaction(() => undefined).then(fail)],
      ['fails', undefined, fail],
      ['constructor', undefined, fail],
      ['aborts', undefined, ({ transaction }) => transaction(fail)],
      ['aborts and returns', undefined, ({ transaction }) => transaction(fail).catch(codeOf)],
    ];
    const checks = runs.map(async ([name, undone, run]) => {
      const key = prefix + name;
      let calls = 0;
      const compensate: Step['run'] = async ({ transaction }) => {
        await transaction((tx) => tx.increment(key));
        if (++calls === 1) await fail();
      };
      await refused(compensated, saga(db, key, { name, run, compensate }, { run: fail })());
      assert.is(await db.get(key), undone, name);
    });
    await all(checks);
  },

  'a step that writes through db and fails parks its saga, and skips nothing': async (trial) => {
    const { db, prefix } = trial;
    const writes: Record<string, (key: string) => Promise<unknown>> = {
      transaction: (key) => db.transaction((tx) => tx.put(key, '1')),
      put: (key) => db.put(key, '1'),
      batch: (key) => db.batch().put(key, '1').write(),
      putIf: (key) => db.put(key, '1', { ifAbsent: true }),
      update: (key) => db.update(key, () => '1'),
      increment: (key) => db.increment(key),
    };
    const checks = Object.entries(writes).map(async ([name, write]) => {
      const key = prefix + name;
      const run = () => db.get(key).then(() => write(key).then(fail));
      const compensate: Step['run'] = ({ transaction }) => transaction((tx) => tx.del(key));
      const parked = saga(db, key, { run, compensate });
      await refused('THEMIS_SAGA_PARKED', parked());
      await db.sagas.resume(key);
      await refused(compensated, parked());
      assert.is(await db.get(key), '1', name);
      await db.del(key);
      await refused(compensated, saga(db, `${key}2`, { run, compensate: () => db.del(key) })());
      assert.is(await db.get(key), undefined, name);
    });
    await all(checks);
  },

  'a repeat of a step may be the first to run a transaction': async ({ db, prefix, keys: [a] }) => {
    let calls = 0;
    const run: Step['run'] = ({ transaction }) =>
      ++calls === 1 ? 1n : transaction((tx) => tx.increment(a));
    assert.equal(await saga(db, prefix, { run, attemptsMax: 2 })(), { s0: 1 });
  },

  'a failed transaction fails its step, unless that catches the error': async ({ db, prefix }) => {
    const ignoring: Step['run'] = async ({ transaction }) => {
      const ended = gate();
      void transaction(() => fail().finally(ended.open));
      await ended.opened;
      await db.put(prefix, 'later');
    };
    await refused(compensated, saga(db, prefix, { run: ignoring })());
    const catching: Step['run'] = ({ transaction }) => transaction(fail).catch(codeOf);
    assert.equal(await saga(db, `${prefix}2`, { run: catching })(), { s0: 'DECLINED' });
  },

  'a step fails by whatever it throws, also in its transaction': async ({ db, prefix }) => {
    const unreadable = Object.defineProperty({}, 'message', { get: () => assert.unreachable() });
    const ofOtherStore = new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'of another store');
    for (const [at, thrown] of [unreadable, ofOtherStore].entries()) {
      const run: Step['run'] = ({ transaction }) => transaction(() => Promise.reject(thrown));
      const { code, cause } = await saga(db, prefix + at, { run })().catch((error) => error);
      assert.ok(code === compensated && cause === thrown);
    }
  },

  'the result of a compensation is ignored': async ({ db, prefix }) => {
    await refused(compensated, saga(db, prefix, { run: fail, compensate: () => 1n })());
  },

  'the rejection has the error of the step as its cause': async ({ db, prefix }) => {
    const declined = failure('DECLINED');
    const run = saga(db, prefix, { run: () => Promise.reject(declined), compensate: () => 0 });
    const [first, later] = [await run().catch((one) => one), await run().catch((one) => one)];
    assert.is(first.cause, declined);
    assert.equal([later.code, codeOf(later.cause)], [compensated, 'DECLINED']);
    assert.is(later.cause.message, declined.message);
    assert.is((await db.sagas.get(prefix))?.errorCode, 'DECLINED');
  },

  'a saga that a close interrupts goes on at once': alone(async (trial) => {
    const db = await interrupt(trial);
    let calls = 0;
    const run = saga(db, trial.prefix, { run: () => calls++ });
    await scanned(db, trial.prefix);
    assert.is(calls, 1, 'it is not left to be abandoned');
    assert.equal(await run(), { s0: 0 });
  }),

  'a saga whose steps changed is parked until it is resumed with the old ones': alone(
    async (trial) => {
      const { site, prefix } = trial;
      const changed = await interrupt(trial);
      await refused('THEMIS_SAGA_PARKED', saga(changed, prefix, { name: 'renamed' })());
      const parked = (await changed.sagas.list()).find(({ id }) => id === prefix);
      assert.equal(
        [parked?.state, parked?.name, typeof parked?.error],
        ['parked', prefix, 'string'],
      );
      const db = await site.reopen();
      const run = saga(db, prefix, {});
      await refused('THEMIS_SAGA_PARKED', run());
      await db.sagas.resume(prefix);
      assert.equal(await run(), { s0: 0 });
      assert.not((await db.sagas.list()).some(({ id }) => id === prefix));
    },
  ),

  'a saga stays past its pivot when a later version has none': alone(
    async ({ db, site, prefix }) => {
      const step = waiting();
      const ended = outcome(saga(db, prefix, { isPivot: true }, step)());
      await step.called;
      const again = await site.reopen();
      await ended;
      const calls = [fail, () => 'shipped'];
      const run = saga(again, prefix, {}, { run: () => calls.shift()?.() });
      assert.equal(await run(), { s0: 0, s1: 'shipped' });
    },
  ),

  'a pivot that close interrupted is never turned back': alone(async ({ db, site, prefix }) => {
    const calls = [fail, () => 'charged'];
    const [first, step] = [{ compensate: () => calls.splice(0) }, waiting()];
    const ended = outcome(saga(db, prefix, first, { ...step, isPivot: true })());
    await step.called;
    const again = await site.reopen();
    await ended;
    const run = saga(again, prefix, first, { isPivot: true, run: () => calls.shift()?.() });
    assert.equal(await run(), { s0: 0, s1: 'charged' });
  }),

  'orderly restarts do not count as failures of a step': marked(
    { isAlone: true, forms: ['plain'] },
    async (trial) => {
      const { site, prefix } = trial;
      let db = await interrupt(trial);
      for (let restart = 0; restart < 6; restart++) {
        const step = waiting();
        const ended = outcome(saga(db, prefix, step)());
        assert.instance(
          await Promise.race([step.called, ended]),
          AbortSignal,
          'the step is called',
        );
        db = await site.reopen();
      }
      assert.equal(await saga(db, prefix, {})(), { s0: 0 });
    },
  ),

  'records of sagas are no entries': async ({ db, prefix }) => {
    const last = () => db.keys({ reverse: true, limit: 1, keyEncoding: 'hex' }).all();
    await saga(db, prefix, {})();
    assert.not.match((await last())[0] ?? '', /^ff/);
  },

  'outcomes are counted': alone(async ({ db, prefix }) => {
    const counts = async () => {
      const page = await db.metrics();
      return ['success', 'failure'].map((result) =>
        Number(
          new RegExp(`^themis_saga_transactions_total{result="${result}"} (\\d+)`, 'm').exec(
            page,
          )?.[1] ?? 0,
        ),
      );
    };
    const before = await counts();
    await saga(db, prefix, {})();
    await refused(compensated, saga(db, `${prefix}2`, { run: fail })());
    assert.equal(
      await counts(),
      before.map((count) => count + 1),
    );
  }),

  'bad definitions, ids and inputs are refused': async ({ db, prefix }) => {
    const [run, other] = [
      saga(db, prefix, {}),
      saga(db, `${prefix}2`, { run: () => 'x'.repeat(MiB) }),
    ];
    await run();
    const register =
      (...steps: Partial<Step>[]) =>
      () =>
        saga(db, `${prefix}bad`, ...steps);
    for (const mistake of [
      register(),
      register(...times(101, () => ({}))),
      register({ name: 'twice' }, { name: 'twice' }),
      register({ name: '' }),
      register({ run: wrong('text') }),
      register({ attemptsMax: 0 }),
      register({ isPivot: wrong('false') }),
      register({ timeoutMs: 0.5 }),
      () => db.registerSaga(`${prefix}bad`, wrong<never>(undefined)),
      () => saga(db, '', {}),
      () => saga(db, prefix, {}),
      () => saga(db, `${prefix}slash`, { name: 'a/b' })(),
      () => saga(db, `${prefix}word`, { name: 'compensate' })(),
      () => db.saga(`${prefix}unknown`, null, { id: 'id' }),
      () => run(null, ''),
      () => run(1n, `${prefix}new`),
      () => run('x'.repeat(MiB), `${prefix}new`),
      () => other(null, prefix),
      () => db.sagas.resume(prefix),
    ]) {
      assert.is(await outcome(mistake), 'THEMIS_CONFIG_INVALID', `${mistake}`);
    }
    await refused(compensated, other());
  },
};
