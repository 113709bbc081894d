/** The time in which every node was away is an outage, whatever the clock of one node says. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Absences, type ProbeRecord } from '../../../../src/cluster/member/observe/absences.ts';
import type { Standstill } from '../../../../src/runtime/slo/index.ts';

/** True times in seconds; `back` is absent for a node that stays away. Errors are of its clock. */
interface Life {
  readonly away: number;
  readonly back?: number;
  readonly errorBefore?: number;
  readonly error?: number;
  /** Its process stood still, and had run for long. */
  readonly isFrozen?: boolean;
}

const [start, hour] = [10_000, 3_600];
const running: Life = { away: start - 60, back: start - 60 };

function recordAt(time: number, { away, back, errorBefore = 0, error = 0 }: Life): ProbeRecord {
  const awayMs = 1000 * (away + errorBefore);
  if (back === undefined || time <= back) return { awayMs: 0, backMs: 0, lastMs: awayMs };
  return { awayMs, backMs: 1000 * (back + error), lastMs: 1000 * (time + error) };
}

/** Seconds of the outages that a node finds after its start. */
async function outagesOf(own: Life, others: readonly Life[]): Promise<number[]> {
  const outages: number[] = [];
  let time = start;
  let standstill: Standstill | null = null;
  const absences = new Absences({
    ...{ node: () => 0, intervalMs: 5_000, startedMs: own.isFrozen ? 0 : 1000 * start },
    standstill: () => standstill,
    clock: { monotonicMs: () => 1000 * time, wallMs: () => 1000 * (time + (own.error ?? 0)) },
    found: (fromMs, toMs) => outages.push((toMs - fromMs) / 1000),
  });
  const read = async () => new Map([own, ...others].map((one, at) => [at, recordAt(time, one)]));
  if (own.isFrozen) {
    await absences.next(async () => new Map([[0, null]]));
    standstill = { fromMs: 1000 * (own.away + 5), toMs: 1000 * start };
  }
  for (time += 5; time < start + 40; time += 5) await absences.next(read);
  return outages;
}

const stopped = { away: start - 105 };
const again = { ...stopped, back: start };
const frozen = { ...stopped, isFrozen: true };
const cases: [name: string, own: Life, others: Life[], outages: number[]][] = [
  ['a node alone', stopped, [], [100]],
  ['all nodes restart', stopped, [again, { ...again, back: start + 7 }], [100]],
  ['one stays away', stopped, [again, stopped], [100]],
  ['others stop later', stopped, [{ away: start - 55, back: start - 10 }, stopped], [40]],
  ['all nodes stand still', frozen, [again, again], [100]],
  ['it stands still, and the others are stopped', frozen, [stopped, again], [100]],
  ['it stands still, and others run on', frozen, [running, again], []],
  ['others run on', stopped, [running, running], []],
  ['they run, and its clock is ahead', { ...stopped, error: hour }, [running, running], []],
  ['they run, and its clock was behind', { ...stopped, errorBefore: -hour }, [running], []],
  ['all restart, and its clock is ahead', { ...stopped, error: hour }, [again, stopped], [100]],
  ['all restart, and another clock is ahead', stopped, [{ ...again, error: hour }, again], [100]],
];

for (const [name, own, others, outages] of cases) {
  test(name, async () => assert.equal(await outagesOf(own, others), outages));
}

test.run();
