/**
 * Code probes mark branches that only faults reach, so that a test can show that its faults had an
 * effect (FoundationDB's CODE_PROBE). The simulator and `themis chaos` subscribe to them.
 */
import { channel } from 'node:diagnostics_channel';

/** test/simulation/probe-table.ts names the test that reaches each probe. */
export const probes = [
  // Recovery
  'torn tail cut',
  'uncommitted entries replaced',
  'log hole filled',
  'log cut at a hole',
  'candidate fetched entries',
  'older folder rejected',
  'damaged snapshot skipped',
  // Copies and members
  'entries read from disk',
  'copy resumed',
  'copy installed',
  'replica salvaged',
  'range taken from a peer',
  'members: promote',
  'members: remove',
  'split resumed',
  // Retries
  'write found in the log',
  'commit outcome read from the log',
  'command found in the log',
  'command sent again',
  'call followed a split',
  'witnessed read repeated',
  'snapshot moved',
  // Short ways of reads, which tests must not bypass
  'scan left to witnesses',
  'range read without cursors',
  'page read without cursors',
  // Transactions and sagas
  'transaction part restored',
  'home asked for an outcome',
  'home finished an abandoned commit',
  'half-logged commit aborted',
  'read-only keys staged',
  'staging refused after a pause',
  'saga resumed',
  // An event, which chaos reads from the output of its nodes
  'repair ended',
  // Counters, which are probes by their names
  'themis_rpc_retries_total',
  'themis_state_rebuilds_total',
  'themis_state_divergences_total',
  'themis_3pc_timeouts_total',
] as const;

export type Probe = (typeof probes)[number];

/** Gets the name of each probe that this thread reaches. */
export const reachedProbes = channel('themis:probe');

export function probe(name: Probe): void {
  reachedProbes.publish(name);
}
