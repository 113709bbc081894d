/** The table of disk space is complete and unambiguous, and less space never relaxes a plan. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import {
  classify,
  levelWithState,
  openBytes,
  planSpace,
  releasesForOpens,
  type SpaceMeasure,
  spaceInputs,
  spaceLevels,
  spaceTable,
} from '../../../src/storage/wal/space-plan.ts';

const { ok, deletesOnly, scarce, electionsOnly } = spaceLevels;
const usual: SpaceMeasure = {
  freeBytes: 0,
  neededBytes: 32 * MiB,
  segmentBytes: 4 * MiB,
  provenBytes: Number.POSITIVE_INFINITY,
  level: ok,
  borrowedBytes: 0,
  isReserveSpent: false,
};

/** For each combination of the other fields, a disk that fills from 64 MiB of free space to none. */
function* fillingDisks(): Generator<SpaceMeasure[]> {
  const frees = Array.from({ length: 513 }, (_, step) => 64 * MiB - step * 128 * KiB);
  for (const neededBytes of [MiB / 2, 6 * MiB, 32 * MiB])
    for (const provenBytes of [0, MiB, Number.POSITIVE_INFINITY])
      for (const level of [ok, deletesOnly])
        for (const borrowedBytes of [0, 64 * KiB, 16 * MiB])
          for (const isReserveSpent of [false, true]) {
            const rest = { neededBytes, provenBytes, level, borrowedBytes, isReserveSpent };
            yield frees.map((freeBytes) => ({ ...usual, ...rest, freeBytes }));
          }
}

test('every combination of inputs matches exactly one row, and some disk reaches it', () => {
  for (const free of spaceInputs.free) {
    for (const reserve of spaceInputs.reserve) {
      const rows = spaceTable.filter((row) => row[0] === free && row[1].includes(reserve));
      assert.is(rows.length, 1, `${free}, ${reserve}`);
    }
  }
  const reached = new Set([...fillingDisks()].flat().map((one) => JSON.stringify(classify(one))));
  assert.is(reached.size, 7 * 2 * 3);
});

test('less free space never lowers the level, keeps a pool, or saves the log', () => {
  for (const measures of fillingDisks()) {
    measures.map(planSpace).reduce((before, plan, at) => {
      const where = JSON.stringify(measures[at]);
      assert.ok(plan.level >= before.level && plan.leftBytes <= before.leftBytes, where);
      assert.equal(plan.release.slice(0, before.release.length), before.release, where);
      assert.ok(plan.shedsLog || !before.shedsLog, where);
      return plan;
    });
  }
});

test("puts and pools never get the state's space, nor space that a quota may hide", () => {
  for (const measure of [...fillingDisks()].flat()) {
    const { level, leftBytes, growBytesMax, release, shedsLog } = planSpace(measure);
    const { freeBytes, neededBytes, provenBytes, borrowedBytes } = measure;
    const where = JSON.stringify(measure);
    assert.is(level === ok, leftBytes > 0, where);
    assert.ok(leftBytes <= Math.min(Math.max(0, freeBytes - neededBytes), provenBytes), where);
    assert.ok(2 * growBytesMax <= leftBytes, where);
    assert.is(release.includes('spares'), level > ok, where);
    assert.is(release.includes('ballast'), freeBytes < neededBytes / 2, where);
    assert.ok(!shedsLog || (level > ok && borrowedBytes > 0), where);
  }
});

test('the levels begin at the documented bounds', () => {
  const bounds: [Partial<SpaceMeasure>, number][] = [
    [{ freeBytes: 32 * MiB + 1 }, ok],
    [{ freeBytes: 32 * MiB }, deletesOnly],
    [{ freeBytes: 40 * MiB, level: deletesOnly }, deletesOnly],
    [{ freeBytes: 40 * MiB + 1, level: electionsOnly }, ok],
    [{ freeBytes: 2 * MiB }, deletesOnly],
    [{ freeBytes: 2 * MiB - 1 }, scarce],
    [{ freeBytes: 256 * KiB, isReserveSpent: true }, scarce],
    [{ freeBytes: 256 * KiB - 1 }, scarce],
    [{ freeBytes: 256 * KiB - 1, isReserveSpent: true }, electionsOnly],
  ];
  for (const [measure, level] of bounds) {
    assert.is(planSpace({ ...usual, ...measure }).level, level, JSON.stringify(measure));
  }
});

test('a bitwise OR of two levels is the higher one', () => {
  const levels = Object.values(spaceLevels);
  for (const a of levels) for (const b of levels) assert.is(a | b, Math.max(a, b));
});

test('a full state refuses puts, and lowers no level', () => {
  for (const level of Object.values(spaceLevels)) {
    assert.is(levelWithState(level, false), level);
    assert.is(levelWithState(level, true), Math.max(level, deletesOnly));
  }
});

test('an open releases pools only on a full disk that it may not fit', () => {
  for (const measure of [...fillingDisks()].flat()) {
    const isBelowNeed = measure.freeBytes < measure.neededBytes;
    assert.is(releasesForOpens(measure, 1), isBelowNeed && measure.freeBytes < openBytes);
    assert.ok(!releasesForOpens(measure, 100) || planSpace(measure).level > ok);
  }
});

test.run();
