/** Rounds of questions to all nodes, of which one is late. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { askNodes, RemoteNode, simultaneous } from '../../../../src/network/session/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { memoryFramePorts } from '../../../../src/runtime/io/index.ts';
import type { NodeAnswer } from '../../../../src/store/contract/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

function answerOf(node: number, kernel: string): NodeAnswer {
  return { node, report: { kernel, findings: [], groups: [] } };
}

test('nodes that answered are asked again after a long round, and only then', async () => {
  for (const isLong of [false, true]) {
    const clock = new ManualClock();
    const silent = { node: 2, report: null, why: 'stopped' };
    let end = (): void => undefined;
    const round = new Promise<NodeAnswer[]>((resolve) => {
      end = () => resolve([answerOf(1, 'old'), silent]);
    });
    const answers = simultaneous(round, memoryTimers(clock), async (node) => answerOf(node, 'new'));
    clock.advance(isLong ? limits.reportsApartMs : 1);
    await new Promise(setImmediate);
    end();
    assert.equal(await answers, [answerOf(1, isLong ? 'new' : 'old'), silent]);
  }
});

test('a node that hangs holds up measurements no longer than a report', async () => {
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const [near] = memoryFramePorts({ defer: setImmediate });
  const deps = { timers, keepAlive: () => () => undefined, lost: () => undefined };
  const node = new RemoteNode({ ...deps, number: 1, connect: () => near });
  let outcome = 'waiting';
  askNodes([node], { sums: [0], slotSeconds: 0 }, { timers }).catch((error: Error) => {
    outcome = error.message;
  });
  for (let ms = 0; ms <= limits.reportWaitMs; ms += 50) {
    clock.advance(50);
    await new Promise(setImmediate);
  }
  assert.match(outcome, 'Node 1: Its measurements are missing: It sent no answer within 2 s.');
  node.close();
});

test.run();
