/** themis saga list | show | resume: what an operator sees of sagas, and how one goes on. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { Machine } from './in-process.ts';

/** A saga that began with other steps than the ones that the application has now. */
async function machineWithParked(): Promise<Machine> {
  const machine = new Machine();
  await machine.use(async (store) => {
    store.registerSaga('order', { steps: [{ name: 'ship', run: () => new Promise(() => {}) }] });
    const order = store.saga('order', { item: 7 }, { id: 'order-17' });
    while ((await store.sagas.list()).length === 0);
    setImmediate(() => store.close());
    assert.is(await order.catch(codeOf), 'THEMIS_CLOSED');
  });
  await machine.use(async (store) => {
    store.registerSaga('order', { steps: [{ name: 'send', run: () => 'sent' }] });
    const order = store.saga('order', { item: 7 }, { id: 'order-17' });
    assert.is(await order.catch(codeOf), 'THEMIS_SAGA_PARKED');
  });
  return machine;
}

test('a parked saga is listed with its reason, shown, and goes on when it is resumed', async () => {
  const machine = await machineWithParked();
  const listed = await machine.run(['saga', 'list', '--dir', 'd']);
  assert.is(listed.exit, 3);
  assert.match(listed.out, /^ID +SAGA +STATE +STEP +BEGUN\norder-17 +order +parked +ship/);
  assert.match(listed.out, /order-17 is parked: it began with the steps ship/);
  const shown = await machine.run(['saga', 'show', 'order-17', '--dir', 'd']);
  assert.match(
    shown.out,
    /state +parked, step ship\n(.*\n)*input +\{"item":7\}\nbecause +it began/,
  );
  const resumed = await machine.run(['saga', 'resume', 'order-17', '--dir', 'd']);
  assert.is(resumed.out, 'order-17 goes on with ship where order is registered\n');
  const outcome = await machine.use(async (store) => {
    store.registerSaga('order', { steps: [{ name: 'ship', run: () => 'shipped' }] });
    return store.saga('order', { item: 7 }, { id: 'order-17' });
  });
  assert.equal(outcome, { ship: 'shipped' });
  const none = await machine.run(['saga', 'list', '--dir', 'd']);
  assert.equal([none.exit, none.out], [0, 'All sagas have ended.\n']);
  const ended = await machine.run(['saga', 'show', 'order-17', '--dir', 'd', '-o', 'json']);
  assert.is(JSON.parse(ended.out).state, 'completed');
});

test('an id that names no saga is told', async () => {
  const machine = new Machine();
  await machine.use((store) => store.put('a', 'b'));
  const shown = await machine.run(['saga', 'show', 'nothing', '--dir', 'd']);
  assert.is(shown.exit, 4);
  assert.match(shown.err, 'there is no saga "nothing"');
  const resumed = await machine.run(['saga', 'resume', 'nothing', '--dir', 'd']);
  assert.is(resumed.exit, 2);
  assert.match(resumed.err, 'No saga nothing is parked');
});

test.run();
