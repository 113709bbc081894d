/** Rounds of reports, of which one is late. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../src/config/index.js';
import { simultaneous } from '../../src/session/index.js';
import type { NodeAnswer } from '../../src/shard/index.js';
import { ManualClock, memoryTimers } from '../doubles/index.js';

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

test.run();
