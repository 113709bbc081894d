/** Breakers: five failures open one, one probe at a time tests the peer, two successes close it. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  admit,
  type BreakerState,
  type CallOutcome,
  closedBreaker,
  settle,
} from '../../../src/network/resilience/breaker.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import * as fc from '../../fixtures/properties.ts';

/** `+` and `-` are calls with that outcome, `?` one that shows nothing; numbers pass seconds. */
function after(script: string, isLastResort = false): { state: BreakerState; admitted: string } {
  let state = closedBreaker;
  let nowMs = 0;
  let admitted = '';
  for (const step of script.split(' ')) {
    if (/^\d+$/.test(step)) {
      nowMs += Number(step) * 1000;
      continue;
    }
    for (const sign of step) {
      const call = admit(state, nowMs, isLastResort);
      state = call.state;
      admitted += call.admission[0];
      if (call.admission === 'refused') continue;
      const outcome = { '+': 'success', '-': 'failure' }[sign] ?? 'neutral';
      state = settle(state, call.admission, outcome as CallOutcome, nowMs);
    }
  }
  return { state, admitted };
}

test('failures open it, and successes close it again', () => {
  const cases: readonly (readonly [string, BreakerState['kind'], string])[] = [
    ['----', 'closed', 'cccc'],
    ['-----', 'open', 'ccccc'],
    ['----- 29 +', 'open', 'cccccr'],
    ['----- 30 +', 'half-open', 'cccccp'],
    ['----- 30 ++', 'closed', 'cccccpp'],
    ['----- 30 +-', 'open', 'cccccpp'],
    ['----- 30 - 29 + 1 ++ -', 'closed', 'cccccprppc'],
    ['----- 30 ???', 'half-open', 'cccccppp'],
    ['---- 61 -', 'closed', 'ccccc'],
    ['--- 59 --', 'open', 'ccccc'],
    ['----+-', 'closed', 'cccccc'],
    ['----+--', 'open', 'ccccccc'],
  ];
  for (const [script, kind, admitted] of cases) {
    const result = after(script);
    assert.is(result.state.kind, kind, script);
    assert.is(result.admitted, admitted, script);
  }
});

test('a call that has no other peer probes within a second', () => {
  assert.is(after('----- +', true).admitted, 'cccccr');
  assert.is(after('----- 1 +', true).admitted, 'cccccp');
});

test('one probe at a time, and late answers to earlier calls change nothing', () => {
  const open: BreakerState = { kind: 'open', openedMs: 0 };
  const probing = admit(open, limits.breakerOpenMs, false);
  assert.is(probing.admission, 'probe');
  assert.is(admit(probing.state, limits.breakerOpenMs, true).admission, 'refused');
  for (const outcome of ['success', 'failure', 'neutral'] as const) {
    assert.is(settle(open, 'call', outcome, 5), open);
    assert.is(settle(probing.state, 'call', outcome, 5), probing.state);
  }
});

test('a few failures among many successes never open it', async () => {
  const calls = fc.array(fc.integer({ min: 1, max: 50 }), { maxLength: 200 });
  await fc.assert(
    fc.property(calls, (successes) => {
      const script = successes.map((count) => `-${'+'.repeat(count)}`).join(' ');
      assert.is(after(script).state.kind, 'closed');
    }),
  );
});

test.run();
