/** An erasure of a store that a process of an earlier release has open. */
// own process: it removes a question from the owner's table
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { Caller } from '../../../src/network/frames/index.js';
import { RemoteStore, serveStore } from '../../../src/network/session/index.js';
import { DirectLink } from '../../../src/network/session/store-link.js';
import { questions } from '../../../src/network/session/store-questions.js';
import { ThemisError } from '../../../src/runtime/base/index.js';
import { keepProcessAlive, memoryFramePorts, nodeTimers } from '../../../src/runtime/io/index.js';
import type { PublicStore } from '../../../src/store/contract/index.js';

const timers = nodeTimers();

function eraseAt(owner: Partial<PublicStore>): Promise<void> {
  const [near, far] = memoryFramePorts(timers);
  serveStore(owner as PublicStore, far);
  const caller = new Caller(near, { timers, keepAlive: keepProcessAlive });
  return new RemoteStore(new DirectLink(caller)).erase().finally(() => far.end());
}

test("an owner's own error is passed on", async () => {
  const erase = () => Promise.reject(new ThemisError('THEMIS_DISK_FULL', 'The disk is full.'));
  await assert.rejects(eraseAt({ erase }), { code: 'THEMIS_DISK_FULL' });
});

test('an owner without the question is reported by its release', async () => {
  const { erase } = questions;
  Reflect.deleteProperty(questions, 'erase');
  const erased = eraseAt({}).finally(() => Object.assign(questions, { erase }));
  await assert.rejects(erased, {
    code: 'THEMIS_ERASURE_INCOMPLETE',
    hints: { heldBy: [{ cause: 'release' }] },
  });
});

test.run();
