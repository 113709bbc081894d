/** Advice that a database gives about its sagas: misspelt fields, and records that come late. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sagaList } from '../../../src/api/database/unfinished-work.ts';
import { codeOf, messageOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { SagaWorld } from './saga-world.ts';

/** The message that refuses the saga; empty if the saga runs. */
async function refusalOf(definition: object): Promise<string> {
  const { db, until } = await new SagaWorld().begin();
  try {
    db.registerSaga('order', { steps: [], ...definition });
    await until(db.saga('order', null, { id: 'id' }));
    return '';
  } catch (error) {
    assert.is(codeOf(error), 'THEMIS_CONFIG_INVALID');
    // The name is still free.
    db.registerSaga('order', { steps: [{ name: 'a', run }] });
    return messageOf(error);
  } finally {
    await until(db.close());
  }
}

const run = (): void => undefined;

test('members of a step that stand beside its fields pass', async () => {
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
  assert.is(await refusalOf({ steps: [new Charge()], description: 'an order' }), '');
});

test('a near miss of a field is refused, also as a method', async () => {
  class Undoable {
    rollback(): void {}
  }
  class Charge extends Undoable {
    readonly name = 'charge';
    run = run;
  }
  const step = { name: 'a', run };
  const refusals: [definition: object, advice: RegExp][] = [
    [{ steps: [step], timeoutMs: 1 }, /give timeoutMs to its steps/],
    [{ steps: [step], maxAttempts: 3 }, /give attemptsMax to its steps/],
    [{ steps: [{ ...step, compensation: run }] }, /compensation; did you mean compensate/],
    [{ steps: [{ ...step, retries: 3 }] }, /retries; did you mean attemptsMax/],
    [{ steps: [{ ...step, pivot: true }] }, /pivot; did you mean isPivot/],
    [{ steps: [step, new Charge()] }, /rollback; did you mean compensate/],
    [{ steps: [null] }, /name of a step/],
  ];
  for (const [definition, advice] of refusals) assert.match(await refusalOf(definition), advice);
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
