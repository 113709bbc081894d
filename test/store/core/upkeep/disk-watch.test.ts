/** The watch of a full disk reports each change of level once, and ends when there is room. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { spaceLevels } from '../../../../src/storage/wal/index.ts';
import { DiskWatch } from '../../../../src/store/core/index.ts';

function fullDisk() {
  const log = { spaceLevel: spaceLevels.deletesOnly as number, mustShed: false };
  const calls: string[] = [];
  const checks = new Set<() => void>();
  const watch = new DiskWatch({
    log,
    timers: {
      every: (_ms: number, check: () => void) => {
        checks.add(check);
        return { cancel: () => checks.delete(check) };
      },
      after: () => ({ cancel: () => undefined }),
      defer: (task: () => void) => task(),
    },
    events: { record: (_level: string, kind: string) => calls.push(kind) },
    committedIndex: () => 0,
    shed: () => calls.push('shed'),
    changed: () => calls.push('changed'),
    blocked: () => calls.push('blocked'),
  } as never);
  const checkAt = (level: keyof typeof spaceLevels): string[] => {
    log.spaceLevel = spaceLevels[level];
    for (const check of checks) check();
    return calls.splice(0);
  };
  watch.logFull();
  assert.equal(calls.splice(0), ['disk full', 'changed']);
  return { watch, log, calls, checks, checkAt };
}

test('a change is reported at the next check, and a blocked log from the second one on', () => {
  const { checks, checkAt } = fullDisk();
  assert.equal(checkAt('deletesOnly'), []);
  assert.equal(checkAt('electionsOnly'), ['changed']);
  assert.equal(checkAt('electionsOnly'), []);
  assert.equal(checkAt('blocked'), ['changed']);
  assert.equal(checkAt('blocked'), ['blocked']);
  assert.equal(checkAt('ok'), ['disk has room', 'changed']);
  assert.is(checks.size, 0);
});

test('the log is shed only at its request', () => {
  const { watch, log, calls } = fullDisk();
  watch.logFull();
  assert.equal(calls, []);
  log.mustShed = true;
  watch.logFull();
  assert.equal(calls, ['shed']);
});

test('a closed watch starts no timer', async () => {
  const { watch, checks } = fullDisk();
  await watch.close();
  watch.logFull();
  assert.is(checks.size, 0);
});

test.run();
