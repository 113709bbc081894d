/** Advice that a database gives about its sagas: misspelt fields, and records that come late. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sagaList } from '../../../src/api/database/unfinished-work.js';
import { ThemisError } from '../../../src/runtime/base/index.js';
import { SagaWorld } from './saga-world.js';

async function warningsOf(definition: object): Promise<string[]> {
  const { db, until } = await new SagaWorld().begin();
  const warnings: string[] = [];
  const listener = ({ message }: Error) => warnings.push(message);
  process.on('warning', listener);
  db.registerSaga('order', { steps: [], ...definition });
  await until(db.saga('order', null, { id: 'id' }));
  await until(db.close());
  process.off('warning', listener);
  return warnings.map((text) => text.replace('Themis ignores the option ', ''));
}

const run = (): void => undefined;

test('members of a step that stand beside its fields give no warning', async () => {
  class Charge {
    readonly name = 'charge';
    readonly names = [];
    readonly timeout = 1;
    readonly timeoutMs = 1_000;
    readonly gateway = null;
    run = run;
    compensate(): void {}
    undo(): void {}
    get attempts(): never {
      throw new RangeError('no member is read');
    }
    readonly attemptsMax = 1;
  }
  assert.equal(await warningsOf({ steps: [new Charge()], description: 'an order' }), []);
});

test('a near miss of a field gives one warning, also as a method, and the saga runs', async () => {
  class Undoable {
    rollback(): void {}
  }
  class Charge extends Undoable {
    readonly name = 'charge';
    run = run;
  }
  const steps = [
    { name: 'a', run, compensation: run, retries: 3 },
    { name: 'b', run, compensation: run, timeout: 1, pivot: true },
    new Charge(),
  ];
  assert.equal(await warningsOf({ steps, timeoutMs: 1, maxAttempts: 3 }), [
    'timeoutMs of a saga; give timeoutMs to its steps.',
    'maxAttempts of a saga; give attemptsMax to its steps.',
    'compensation of a step; did you mean compensate?',
    'retries of a step; did you mean attemptsMax?',
    'timeout of a step; did you mean timeoutMs?',
    'pivot of a step; did you mean isPivot?',
    'rollback of a step; did you mean compensate?',
  ]);
});

test('get and resume of a record that is read too late fail as unavailable', async () => {
  const world = new SagaWorld();
  const { database, until } = await world.begin();
  const failingBy = (update: typeof database.update) => {
    const { transaction, list } = database;
    const sagas = world.runner({ update, transaction, list }, true);
    return sagaList(
      sagas,
      () => Promise.reject(closed),
      () => sagas,
    );
  };
  const late = new ThemisError('THEMIS_DEADLINE_EXCEEDED', 'The callback took too long.');
  const closed = new ThemisError('THEMIS_CLOSED', 'It is closed.');
  for (const call of ['get', 'resume'] as const) {
    const failureAt = (thrown: ThemisError) => {
      const sagas = failingBy(() => Promise.reject(thrown));
      return until(sagas[call]('id').catch((error) => error));
    };
    const { code, retryable, cause, message } = await failureAt(late);
    assert.equal([code, retryable, cause === late], ['THEMIS_UNAVAILABLE', true, true], call);
    assert.match(message, /saga's record.*Nothing was done/);
    assert.is(await failureAt(closed), closed);
  }
});

test.run();
