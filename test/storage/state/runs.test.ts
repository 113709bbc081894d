/** Logs that are copied and continued at random, against lists of their entries. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { Runs } from '../../../src/storage/state/index.ts';

const startMs = Date.UTC(2030, 0);

test('a log has exactly the states of its past, and no version names two entries', () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = seededRandom(seed).stream('runs');
    /** An entry is its version. */
    const logs = [{ runs: new Runs(), entries: [1, 2, 3] }];
    const given = new Set(logs[0]?.entries);
    for (let step = 0; step < 30; step++) {
      const from = must(logs[random.below(logs.length)], 'a log');
      // The copy is taken at any time during the last run.
      const last = from.runs.idAt(from.entries.length);
      const earlier = from.entries.filter((_, at) => from.runs.idAt(at + 1) !== last).length;
      const kept = earlier + 1 + random.below(from.entries.length - earlier);
      const entries = from.entries.slice(0, kept);
      const runs = from.runs.withRun(kept + 1, random, startMs + step);
      for (let left = 1 + random.below(3); left > 0; left--) {
        const version = runs.floorAt(entries.length + 1) + entries.length + 1;
        assert.ok(version > Math.max(...given));
        given.add(version);
        entries.push(version);
      }
      logs.push({ runs, entries });
    }
    for (const [log, other] of logs.flatMap((one) => logs.map((two) => [one, two] as const))) {
      for (const [at, version] of other.entries.slice(0, log.entries.length).entries()) {
        const isPast = log.entries[at] === version;
        assert.is(log.runs.has(other.runs.idAt(at + 1), at + 1), isPast, `seed ${seed}`);
        assert.is(log.runs.indexOf(version) === at + 1, isPast, `seed ${seed}`);
      }
    }
  }
});

test('the record is bounded, and a dropped run changes its versions once', () => {
  const random = seededRandom(1).stream('runs');
  let runs = new Runs();
  const [ids, floors] = [new Set<number>(), new Set<number>()];
  for (let start = 10; start < 10 + 2 * limits.runsMax; start++) {
    runs = runs.withRun(start, random, startMs + start);
    ids.add(runs.idAt(start));
    floors.add(runs.floorAt(11));
  }
  assert.is(runs.record.length, 24 * limits.runsMax);
  const known = [...ids].map((id, at) => runs.has(id, 10 + at));
  assert.equal([known.indexOf(true), known.lastIndexOf(false) + 1], Array(2).fill(limits.runsMax));
  assert.equal([runs.has(0, 9), runs.has(0, 10)], [true, false]);
  assert.equal([...floors].slice(2), [0]);
});

test('versions do not fall with the clock', () => {
  const random = seededRandom(1).stream('runs');
  const runs = new Runs().withRun(5, random, startMs).withRun(9, random, 0);
  assert.is(runs.floorAt(9), runs.floorAt(8));
});

test('a log of nodes accepts the states of clients that name no run', () => {
  const random = seededRandom(1).stream('runs');
  const runs = new Runs().withRun(0, random, null).withRun(9, random, startMs);
  assert.equal([runs.has(0, 20), runs.has(runs.idAt(8), 20)], [true, false]);
  assert.is(runs.floorAt(8), 0);
  assert.is(new Runs(runs.recordOfSplit).floorAt(1), runs.floorAt(9));
});

test.run();
