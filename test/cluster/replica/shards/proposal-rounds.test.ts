/** A stream of writes shares rounds, and callers that await their answers are not slowed. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ProposalRounds } from '../../../../src/cluster/replica/shards/proposal-rounds.js';
import { limits } from '../../../../src/runtime/config/index.js';
import { ManualClock, memoryTimers } from '../../../doubles/index.js';

const tickMs = 0.25;

/** A shard whose rounds are committed after `roundMs`. */
class PlayedShard {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  readonly rounds = new ProposalRounds(this, (task) => this.#tasks.push(task));
  proposedIndex = 0;
  readonly #roundMs: number;
  readonly #tasks: (() => void)[] = [];
  readonly #drafts: { readonly atMs: number; readonly answer: () => void }[] = [];
  #seen = { rounds: 0, waitsMs: [] as number[] };

  constructor(roundMs: number) {
    this.#roundMs = roundMs;
  }

  write(answer: () => void = () => undefined, bytes = 300): void {
    this.proposedIndex++;
    this.#drafts.push({ atMs: this.clock.monotonicMs(), answer });
    this.rounds.joinSpaced(this, bytes);
  }

  flush(): void {
    const drafts = this.#drafts.splice(0);
    const index = this.proposedIndex;
    this.#seen.rounds++;
    this.#seen.waitsMs.push(...drafts.map(({ atMs }) => this.clock.monotonicMs() - atMs));
    this.timers.after(this.#roundMs, () => {
      this.rounds.committed(this, index);
      for (const { answer } of drafts) answer();
    });
  }

  /** Returns the rounds of that time, and how long each of their writes had waited. */
  run(ms: number, eachTick: () => void = () => undefined) {
    this.#seen = { rounds: 0, waitsMs: [] };
    for (let left = ms; left > 0; left -= tickMs) {
      this.clock.advance(tickMs);
      eachTick();
      for (const task of this.#tasks.splice(0)) task();
    }
    return this.#seen;
  }

  stream(ms: number) {
    return this.run(ms, () => this.write());
  }
}

for (const roundMs of [0.5, 2, 5, 9, 40]) {
  test(`a stream shares rounds of ${roundMs} ms, and waits for a bounded time`, () => {
    const shard = new PlayedShard(roundMs);
    const distanceMs = Math.min(3 * roundMs, limits.roundDistanceMsMax);
    shard.stream(4_000);
    const { rounds, waitsMs } = shard.stream(1_000);
    assert.ok(rounds <= 1_100 / distanceMs, `${rounds} rounds`);
    assert.ok(Math.max(...waitsMs) <= distanceMs);
    shard.run(limits.roundDistanceMsMax + limits.spacedRoundGraceMs);
    assert.ok(shard.rounds.isEmpty, 'the last writes need no successor');
    shard.run(limits.roundDistanceMsMax);
    assert.equal(shard.stream(tickMs).waitsMs, [0], 'a write after a pause');
  });

  for (const callers of [1, 2, 4, 16]) {
    test(`${callers} callers that await rounds of ${roundMs} ms keep their rate`, () => {
      const shard = new PlayedShard(roundMs);
      shard.stream(4_000);
      for (let caller = 0; caller < callers; caller++) {
        const call = () => shard.timers.after(tickMs * (1 + (caller % 3)), () => shard.write(call));
        call();
      }
      shard.run(4_000);
      const runMs = 1_000 * roundMs;
      const waitedMs = shard.run(runMs).waitsMs.reduce((sum, ms) => sum + ms, 0);
      const lostShare = waitedMs / callers / runMs;
      assert.ok(lostShare <= (callers === 1 ? 0 : 0.03), `${lostShare} of their time`);
    });
  }
}

const urgent: Record<string, (shard: PlayedShard) => void> = {
  'a long write': (shard) => shard.write(undefined, limits.spacedRoundBytesMax),
  'a command that is due': (shard) => shard.rounds.join(shard),
};

for (const [name, arrive] of Object.entries(urgent)) {
  test(`${name} ends the wait of a stream`, () => {
    const shard = new PlayedShard(2);
    shard.stream(1_000);
    const { waitsMs } = shard.run(10, () => {
      shard.write();
      arrive(shard);
    });
    assert.equal(waitsMs.slice(-20), Array(20).fill(0));
  });
}

test.run();
