/**
 * Phase one's choice against an oracle: in every state that three acceptors can reach with three
 * ballots, and in samples for five, whatever end or slot damage took. What is chosen is in the best
 * log, and nothing that was chosen is ruled out.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { bestOf, holdingOf, isBetter } from '../../../src/protocols/consensus/log-choice.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import {
  accept,
  append,
  type Damage,
  damagesOf,
  elect,
  endOf,
  firstState,
  intact,
  type ModelLog,
  type ModelState,
} from './choice-model.ts';

const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

function subsets(nodes: number): number[][] {
  const all: number[][] = [];
  for (let bits = 1; bits < 2 ** nodes; bits++) {
    all.push(Array.from({ length: nodes }, (_, i) => i).filter((i) => (bits >> i) & 1));
  }
  return all;
}

let choices = 0;
let ruledOut = 0;

/** Checks one set of promises. */
function check(state: ModelState, voters: readonly number[], damages: readonly Damage[]): void {
  const logs = voters.map((voter) => state.logs[voter] as ModelLog);
  const promises = new Map(
    voters.map((voter, i) => [voter, endOf(logs[i] as ModelLog, damages[i] as Damage)]),
  );
  const quorum = quorumOf(state.logs.length);
  const best = bestOf(promises, quorum, voters[0] as number);
  if (best === null) return;
  choices++;
  const { length, holes } = damages[voters.indexOf(best)] as Damage;
  const log = (state.logs[best] as ModelLog).slice(0, length);
  const what = () => JSON.stringify({ state, voters, damages, best });
  if (!state.chosen.every((entry, at) => entry === log[at])) assert.unreachable(what());
  for (const slot of holes) {
    let never = 0;
    for (const [node, promise] of promises) {
      const holding = holdingOf(promise, slot);
      const isOther = (state.logs[node] as ModelLog)[slot - 1] !== log[slot - 1];
      if (holding === 'never' || (holding === 'holds' && isOther && promise.tailKnown)) never++;
    }
    if (never < quorum) continue;
    ruledOut++;
    if (state.chosen.length >= slot) assert.unreachable(what());
  }
}

/** Every damage of at most two of the promised logs. */
function checkAll(state: ModelState, voters: readonly number[]): void {
  const whole = voters.map((voter) => intact(state.logs[voter] as ModelLog));
  check(state, voters, whole);
  voters.forEach((one, i) => {
    for (const first of damagesOf(state.logs[one] as ModelLog)) {
      check(state, voters, whole.with(i, first));
      voters.forEach((other, j) => {
        if (j <= i) return;
        for (const second of damagesOf(state.logs[other] as ModelLog)) {
          check(state, voters, whole.with(i, first).with(j, second));
        }
      });
    }
  });
}

function nextStates(state: ModelState, ballots: number, lengthMax: number): ModelState[] {
  const nodes = state.logs.length;
  const next: ModelState[] = [];
  const majority = Math.floor(nodes / 2) + 1;
  if (state.leaders.length <= ballots) {
    for (const voters of subsets(nodes)) {
      const isShort = voters.every((voter) => (state.logs[voter] as ModelLog).length < lengthMax);
      if (voters.length === majority && isShort) next.push(elect(state, voters));
    }
  }
  state.leaders.forEach((leader, ballot) => {
    if (leader === null) return;
    if (leader.length < lengthMax) next.push(append(state, ballot));
    for (let node = 0; node < nodes; node++) {
      for (let length = 1; length <= leader.length; length++) {
        const accepted = accept(state, ballot, node, length);
        if (accepted !== null) next.push(accepted);
      }
    }
  });
  return next;
}

/** All states of three acceptors within the bounds, each with every damage. */
function explore(ballots: number, lengthMax: number): number {
  const seen = new Set<string>();
  const queue = [firstState(3)];
  while (queue.length > 0) {
    const state = queue.pop() as ModelState;
    for (const voters of subsets(3)) if (voters.length >= 2) checkAll(state, voters);
    for (const next of nextStates(state, ballots, lengthMax)) {
      const key = JSON.stringify(next);
      if (seen.has(key)) continue;
      seen.add(key);
      queue.push(next);
    }
  }
  return seen.size;
}

for (const [ballots, lengthMax] of [
  [2, 3],
  [3, 2],
] as const) {
  test(`three acceptors, ${ballots} ballots, logs of up to ${lengthMax}: every state`, () => {
    const states = explore(ballots, lengthMax);
    assert.ok(choices > 100_000 && ruledOut > 1_000, `${choices} choices, ${ruledOut} ruled out`);
    assert.ok(states > 1_000, `${states} states`);
  });
}

function sample(nodes: number): void {
  const random = seededRandom(nodes).stream('choice');
  for (let walk = 0; walk < 200; walk++) {
    let state = firstState(nodes);
    for (let step = 0; step < 25; step++) {
      const next = nextStates(state, 5, 5);
      state = next[random.below(next.length)] as ModelState;
      const voters = subsets(nodes).filter(({ length }) => length * 2 > nodes);
      const chosen = voters[random.below(voters.length)] as number[];
      const damages = chosen.map((voter) => {
        const all = damagesOf(state.logs[voter] as ModelLog);
        return random.chance(0.4)
          ? (all[random.below(all.length)] as Damage)
          : intact(state.logs[voter] as ModelLog);
      });
      check(state, chosen, damages);
    }
  }
}

test('three and five acceptors, longer logs and more ballots: samples', () => {
  sample(3);
  sample(5);
});

test('too few promises, or too few ends that are known, choose nothing', () => {
  const end = endOf([1, 1], intact([1, 1]));
  const open = { ...end, tailKnown: false };
  assert.is(bestOf(new Map([[1, end]]), quorumOf(3), 1), null);
  assert.is(
    bestOf(
      new Map([
        [1, end],
        [2, open],
      ]),
      quorumOf(3),
      1,
    ),
    null,
  );
  assert.is(
    bestOf(
      new Map([
        [1, end],
        [2, open],
        [3, end],
      ]),
      quorumOf(3),
      1,
    ),
    1,
  );
});

test('an even number of voters needs a majority of known ends', () => {
  const end = endOf([1], intact([1]));
  const open = { ...end, tailKnown: false };
  const two = new Map([
    [1, end],
    [2, end],
    [3, open],
  ]);
  assert.is(bestOf(two, quorumOf(4), 1), null);
});

test('of equal logs the one with fewer holes is the best, then the preferred one', () => {
  const whole = endOf([1, 1, 1], intact([1, 1, 1]));
  const hole = endOf([1, 1, 1], { length: 3, holes: [2] });
  assert.is(
    bestOf(
      new Map([
        [1, hole],
        [2, whole],
      ]),
      quorumOf(3),
      1,
    ),
    2,
  );
  assert.is(
    bestOf(
      new Map([
        [1, whole],
        [2, whole],
      ]),
      quorumOf(3),
      2,
    ),
    2,
  );
  assert.ok(isBetter({ lastBallot: 2, lastIndex: 1 }, { lastBallot: 1, lastIndex: 9 }));
  assert.not(isBetter(whole, whole));
});

test.run();
