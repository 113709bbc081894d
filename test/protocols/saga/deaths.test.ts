/**
 * A saga whose process dies before and after each of its writes, and whose successor may die, too:
 * it ends as if nothing had happened, and every effect is there once.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SagaDatabase, SagaDefinition } from '../../../src/protocols/saga/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { type Death, type Life, SagaWorld, type Tx } from './saga-world.ts';

/** A service of somebody else: calls with a key that it knows change nothing. */
class Service {
  readonly known = new Set<string>();
  calls = 0;

  call(key: string): string {
    this.calls++;
    this.known.add(key);
    return key;
  }
}

type Definition = SagaDefinition<unknown, Record<string, unknown>, Tx>;

const add = (name: string) => async (tx: Tx) => {
  const count = Number((await tx.get(name)) ?? 0) + 1;
  await tx.put(name, `${count}`);
  return count;
};

interface Scenario {
  readonly title: string;
  readonly last: 'succeeds' | 'fails' | 'fails after its transaction';
  readonly outcome: string | undefined;
  readonly counts: Readonly<Record<string, string>>;
  readonly keys: readonly string[];
}

const scenarios: readonly Scenario[] = [
  {
    title: 'all steps succeed',
    last: 'succeeds',
    outcome: undefined,
    counts: { 'first done': '1', 'last done': '1' },
    keys: ['s/service'],
  },
  {
    title: 'the last step fails',
    last: 'fails',
    outcome: 'THEMIS_SAGA_COMPENSATED',
    counts: { 'first done': '1', 'first undone': '1', 'service undone': '1' },
    keys: ['s/service', 's/service/compensate'],
  },
  {
    title: 'the last step fails after its transaction took effect',
    last: 'fails after its transaction',
    outcome: 'THEMIS_SAGA_COMPENSATED',
    counts: {
      'first done': '1',
      'first undone': '1',
      'last done': '1',
      'last undone': '1',
      'service undone': '1',
    },
    keys: ['s/service', 's/service/compensate'],
  },
];

function definition({ last }: Scenario, service: Service): Definition {
  return {
    steps: [
      {
        name: 'first',
        run: ({ transaction }) => transaction(add('first done')),
        compensate: ({ transaction }) => transaction(add('first undone')),
      },
      {
        name: 'service',
        run: ({ key }) => service.call(key),
        compensate: async ({ key, transaction }) => {
          await transaction(add('service undone'));
          // Every other call reaches the service, and its answer is lost.
          service.call(key);
          if (service.calls % 2 === 0) throw new RangeError('no answer');
        },
      },
      {
        name: 'last',
        run: async ({ transaction }) => {
          if (last === 'fails') throw new RangeError('out of stock');
          await transaction(add('last done'));
          if (last !== 'succeeds') throw new RangeError('no answer');
        },
        compensate: ({ transaction }) => transaction(add('last undone')),
      },
    ],
  };
}

async function contents({ db }: Life): Promise<Record<string, string>> {
  return Object.fromEntries(await db.iterator().all());
}

/** Runs the saga over the given deaths. Returns how many of them came. */
async function runOver(scenario: Scenario, deaths: readonly Death[]): Promise<number> {
  const world = new SagaWorld();
  const service = new Service();
  for (const [died, death] of [...deaths, null].entries()) {
    const life = await world.begin(death);
    life.sagas.register('order', definition(scenario, service));
    const ended = life.sagas.run('order', { item: 7 }, 's').then(() => undefined, codeOf);
    const outcome = await life.until(Promise.race([ended, life.died]));
    if (outcome === 'died') continue;
    assert.is(outcome, scenario.outcome);
    assert.equal(await contents(life), scenario.counts);
    assert.equal([...service.known], scenario.keys);
    assert.equal(await life.until(life.sagas.list()), []);
    return died;
  }
  throw new RangeError('the last life does not end');
}

const sides = ['before', 'after'] as const;

for (const scenario of scenarios) {
  test(`${scenario.title}: a death at every write`, async () => {
    let writes = 0;
    for (let at = 1; writes === 0; at++) {
      for (const side of sides) {
        if ((await runOver(scenario, [{ at, side }])) === 0) writes = at;
      }
    }
    assert.ok(writes > 5, `${writes} writes`);
  });
}

/** Every other write takes effect, and its answer is lost. */
function forgetful(database: SagaDatabase<Tx>): SagaDatabase<Tx> {
  let writes = 0;
  const answered = async <T>(work: Promise<T>): Promise<T> => {
    const result = await work;
    if (++writes % 2 === 0) return result;
    throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'the leader was lost');
  };
  return {
    update: (work) => answered(database.update(work)),
    transaction: (work) => answered(database.transaction(work)),
    list: (prefix) => database.list(prefix),
  };
}

for (const scenario of scenarios) {
  test(`${scenario.title}: answers of the database are lost`, async () => {
    const world = new SagaWorld();
    const life = await world.begin();
    const sagas = world.runner(forgetful(life.database), true);
    const service = new Service();
    sagas.register('order', definition(scenario, service));
    const ended = sagas.run('order', { item: 7 }, 's').then(() => undefined, codeOf);
    assert.is(await life.until(ended), scenario.outcome);
    assert.equal(await contents(life), scenario.counts);
  });
}

test('the transaction of a step waits out an outage of the store', async () => {
  const world = new SagaWorld();
  const life = await world.begin();
  const left = [...(['THEMIS_DEADLINE_EXCEEDED', 'THEMIS_UNAVAILABLE'] as const)];
  const { database } = life;
  const sagas = world.runner(
    {
      update: (work) => database.update(work),
      list: (prefix) => database.list(prefix),
      transaction: async (work) => {
        const code = left.shift();
        if (code !== undefined) throw new ThemisError(code, 'no leader answers');
        return database.transaction(work);
      },
    },
    true,
  );
  sagas.register('order', { steps: [{ name: 'a', run: (call) => call.transaction(() => 1) }] });
  assert.equal(await life.until(sagas.run('order', null, 's')), { a: 1 });
});

test('two deaths, one after the other', async () => {
  const scenario = scenarios.at(-1) as Scenario;
  for (let first = 1; ; first += 2) {
    for (let second = 1, deaths = 2; deaths === 2; second += 2) {
      const at = [first, second].map((write) => ({ at: write, side: 'after' }) as const);
      deaths = await runOver(scenario, at);
      if (deaths === 0) return;
    }
  }
});

test.run();
