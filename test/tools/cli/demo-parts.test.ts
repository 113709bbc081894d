/** The processes, waits and ledger of the demo, without a run. */
// own process: it sets variables of the environment
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { Child } from '../../../src/tools/cli/demo/child.ts';
import { Ledger } from '../../../src/tools/cli/demo/ledger.ts';
import { waitFor } from '../../../src/tools/cli/demo/scene.ts';

const { signal } = new AbortController();

test('no setting in the environment reaches a process of the demo', async () => {
  const env = Object.assign(process.env, { THEMIS_ARCHIVE: '/of/the/user', OTHER: 'kept' });
  const self = [process.execPath, '-p', 'process.env.THEMIS_ARCHIVE + " " + process.env.OTHER'];
  const lines: string[] = [];
  await new Child({ signal, environment: { env, self } } as never, [], (line) => {
    lines.push(line);
  }).ended();
  assert.equal(lines, ['undefined kept']);
});

test('a wait for something that never comes ends', async () => {
  let nowMs = 0;
  const after = (ms: number, done: () => void): void => {
    nowMs += ms;
    done();
  };
  const environment = { timers: { after }, clock: { monotonicMs: () => nowMs } };
  const scene = { context: { signal, environment }, budgetMs: 1_000 };
  const waited = waitFor(scene as never, async () => nowMs > 3_600_000);
  assert.is(await waited.catch(codeOf), 'THEMIS_DEADLINE_EXCEEDED');
});

test('each of several writes of unknown outcome may be the one that stays', () => {
  for (const found of ['old', 'first', 'second']) {
    const ledger = new Ledger();
    ledger.acknowledged('k', Buffer.from('old'));
    ledger.inFlight('k', Buffer.from('first'));
    ledger.inFlight('k', Buffer.from('second'));
    assert.not.throws(() => ledger.check('k', Buffer.from(found)));
  }
});

test.run();
