/** A writer that outruns the state is held to the state's rate, a bounded time ahead of it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { ApplyLag } from '../../../../src/store/core/commit/apply-lag.ts';
import { Committer } from '../../../../src/store/core/commit/committer.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { LogInMemory } from '../log-in-memory.ts';

const commandBytes = 128 * KiB;

/** A state that applies a command in `applyMs`, and a writer that never pauses by itself. */
class Load {
  readonly clock = new ManualClock();
  readonly lag = new ApplyLag(this.clock);
  proposed = 0;
  applied = 0;

  /** Returns the commands that are left unapplied. */
  run(forMs: number, applyMs: number): number {
    for (let ms = 0; ms < forMs; ms += applyMs) {
      while (!this.lag.isFull) this.lag.proposed(++this.proposed, commandBytes);
      assert.ok(this.proposed > this.applied + 1, 'the state never runs out of work');
      this.clock.advance(applyMs);
      this.lag.applied(++this.applied, this.proposed);
    }
    return this.proposed - this.applied;
  }
}

test('the unapplied writes take `applyLagMs`, as the rate of the state changes', () => {
  const load = new Load();
  for (const applyMs of [1, 10, 2]) {
    const lagMs = load.run(20_000, applyMs) * applyMs;
    assert.ok(Math.abs(lagMs - limits.applyLagMs) <= 20, `${lagMs} ms at ${applyMs} ms a command`);
  }
  assert.is(load.run(300_000, 1_000) * commandBytes, limits.applyLagBytesMin);
});

test('neither a pause nor a slow log counts as a slow state', () => {
  const load = new Load();
  const left = load.run(20_000, 2);
  load.applied = load.proposed;
  for (let i = 0; i < 10; i++) {
    load.lag.applied(load.applied, load.applied);
    for (let n = 0; n < 10; n++) load.lag.proposed(++load.proposed, commandBytes);
    load.clock.advance(60_000);
    load.applied += 5;
  }
  assert.ok(load.run(2, 2) >= left);
});

test('a write waits for the lag, but not on a full disk or for the writes of a lost term', () => {
  const [log, clock] = [new LogInMemory(), new ManualClock()];
  const lag = new ApplyLag(clock);
  let isStalled = false;
  const committer = new Committer({
    log,
    lag,
    timers: memoryTimers(clock),
    commandBytesMax: limits.commandBytesMax,
    rejected: () => undefined,
    expiring: () => undefined,
    isStalled: () => isStalled,
  });
  const put = () => codeOfFailure(committer.put(Buffer.of(1), Buffer.alloc(commandBytes / 2)));
  const ends = {
    applied: () => lag.applied(0, 0),
    'full disk': () => {
      isStalled = true;
    },
  };
  for (const [name, end] of Object.entries(ends)) {
    const before = log.proposedIndex;
    lag.proposed(0, 64 * MiB);
    void put();
    assert.is(log.proposedIndex, before, name);
    end();
    committer.roomFreed();
    assert.is(log.proposedIndex, before + 1, name);
    committer.leadershipLost(0);
    assert.not(lag.isFull, name);
  }
});

test.run();
