/** All waits of `connect` are under one deadline. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openClientStore, thisMachine } from '../../../src/api/client/open-client-store.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { BusyLoop } from '../../network/resilience/busy-loop.ts';

test('connect fails at its deadline though a step of it never ends', async () => {
  const clock = new ManualClock();
  const real = thisMachine();
  const files = new Proxy(real.files, { get: () => () => new Promise(() => undefined) });
  let [holds, outcome]: [number, unknown] = [0, 'waits'];
  const keepAlive = () => {
    holds++;
    return () => void holds--;
  };
  const machine = { ...real, clock, timers: memoryTimers(clock), files, keepAlive };
  openClientStore(
    ['127.0.0.1:25001'],
    { certificates: '/certs' },
    limits.clientOpenMs,
    machine,
  ).catch((error) => {
    outcome = codeOf(error);
  });
  const pass = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 250) {
      clock.advance(250);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  await pass(limits.clientOpenMs - 250);
  assert.is(outcome, 'waits');
  await pass(limits.clientLeadersMs + 250);
  assert.equal([outcome, holds], ['THEMIS_UNAVAILABLE', 0]);
});

test('time in which the process does not run is not part of it', async () => {
  const loop = new BusyLoop();
  const real = thisMachine();
  const files = new Proxy(real.files, { get: () => () => new Promise(() => undefined) });
  const machine = { ...real, ...loop, files, keepAlive: () => () => undefined };
  const opening = openClientStore(['127.0.0.1:25001'], { certificates: '/certs' }, 0, machine);
  const outcome = opening.catch(codeOf);
  await loop.run(20, 2_500);
  assert.is(await Promise.race([outcome, 'waits']), 'waits');
});

test('at its deadline connect names what kept it waiting', async () => {
  const clock = new ManualClock();
  const real = thisMachine();
  const names = new Proxy(real.names, { get: () => () => new Promise(() => undefined) });
  const machine = { ...real, clock, timers: memoryTimers(clock), names };
  let outcome = '';
  openClientStore(['srv:silent.test'], { insecure: true }, limits.clientOpenMs, machine).catch(
    (error) => {
      outcome = error.message;
    },
  );
  // With long steps the deadline passes during an attempt, as on a busy machine.
  while (outcome === '') {
    clock.advance(4_000);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.match(outcome, /within \d+ ms.*The DNS for silent.test does not answer/);
});

test.run();
