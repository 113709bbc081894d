/** For each code probe, the test file that must reach it, or `chaos` if a scenario names it. */
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Probe, probes, reachedProbes } from '../../src/runtime/base/index.ts';

const nodes = 'simulation/nodes/nodes-seeds';

/** Paths are below `test`, without `.test.ts`. */
export const probeTable: Readonly<Record<Probe, string>> = {
  // The simulator's log writes and syncs in one step, so its power cuts tear no write.
  'torn tail cut': 'crash/wal-crashes',
  'uncommitted entries replaced': 'simulation/seeds',
  'log hole filled': 'simulation/seeds',
  'log cut at a hole': 'protocols/consensus/transcripts',
  'candidate fetched entries': 'simulation/seeds',
  'older folder rejected': 'chaos',
  'damaged snapshot skipped': 'store/core/recovery/state-prepare',
  'entries read from disk': nodes,
  'copy resumed': 'simulation/nodes/catch-up',
  'copy installed': nodes,
  'replica salvaged': 'simulation/nodes/range-repair',
  'range taken from a peer': 'simulation/nodes/range-repair',
  'members: promote': nodes,
  'members: remove': nodes,
  'split resumed': nodes,
  'write found in the log': nodes,
  'commit outcome read from the log': nodes,
  'command found in the log': 'simulation/nodes/commands',
  'command sent again': nodes,
  'call followed a split': nodes,
  'witnessed read repeated': nodes,
  'scan left to witnesses': nodes,
  'range read without cursors': nodes,
  'page read without cursors': 'simulation/nodes/witnessed-reads',
  'snapshot moved': 'simulation/nodes/moved-readers',
  'transaction part restored': nodes,
  'home asked for an outcome': nodes,
  'home finished an abandoned commit': nodes,
  'half-logged commit aborted': 'chaos',
  'read-only keys staged': 'simulation/nodes/one-round-seeds',
  'staging refused after a pause': 'simulation/nodes/read-only-keys',
  'saga resumed': 'simulation/sagas/saga-seeds',
  'repair ended': 'chaos',
  themis_rpc_retries_total: nodes,
  themis_state_rebuilds_total: nodes,
  themis_state_divergences_total: 'cluster/replica/apply/replica-snapshots',
  themis_3pc_timeouts_total: 'simulation/nodes/planned-restart',
};

/** Any change of timing changes what a seed reaches, so further seeds may follow. */
const furtherSeedsMax = 60;

/** Adds a last test: the tests of the file at `url` have reached its probes in the table. */
export function testProbes(test: Test, url: string, runFurtherSeed?: (n: number) => unknown): void {
  const wanted = probes.filter((probe) => url.includes(`/test/${probeTable[probe]}.test.`));
  const missing = new Set<unknown>(wanted);
  const reached = (probe: unknown) => missing.delete(probe);
  test.before(() => reachedProbes.subscribe(reached));
  test.after(() => void reachedProbes.unsubscribe(reached));
  test('these tests reach their code probes', async () => {
    assert.ok(wanted.length > 0, 'the table names this file');
    for (let n = 0; n < furtherSeedsMax && missing.size > 0; n++) await runFurtherSeed?.(n);
    assert.equal([...missing], []);
  });
}
