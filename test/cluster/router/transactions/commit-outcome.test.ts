/** The search for the outcome of a commit, at a played home shard. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { askedOutcome } from '../../../../src/cluster/router/transactions/commit-outcome.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';

interface PlayedHome {
  /** The unconfirmed answer of a node that takes itself for the leader. */
  readonly tracked: { readonly ballot: number; readonly version: number };
  readonly committed: number;
  readonly receipt?: number;
  readonly hasEnded?: boolean;
}

const error = new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'The answer was lost.');

/** The commit was sent at ballot 1 and version 10, to a node that is gone. */
async function outcomeAt({ tracked, committed, receipt, hasEnded = false }: PlayedHome) {
  let nowMs = 0;
  const service = {
    confirm: async () => committed,
    // One entry a page.
    history: async (after: number) => {
      const upTo = Math.min(after + 1, committed);
      const commands = {
        length: upTo === receipt ? 1 : 0,
        versionAt: () => upTo,
        startAt: () => 0,
      };
      return { upTo, commands, memory: Buffer.alloc(0) };
    },
  };
  const leader = {
    call: (work: (at: typeof service) => unknown) => work(service),
    pause: async (ms: number) => {
      nowMs += ms;
    },
  };
  const calls = { track: async () => ({ point: tracked }), resolve: async () => null };
  const coordinator = { outcomeOf: () => Promise.reject(error) };
  const point = { ballot: 1, version: 10 };
  const lost = {
    coordinator,
    name: 'a',
    sentMs: 0,
    point,
    error,
    hasEnded,
  } as never;
  const home = { leader, calls } as never;
  return (await askedOutcome(lost, home, { monotonicMs: () => nowMs }))?.code ?? 'committed';
}

const cases: Record<string, [PlayedHome, outcome: string]> = {
  'a receipt is found beyond the log of a deposed leader': [
    { tracked: { ballot: 2, version: 12 }, committed: 20, receipt: 15 },
    'committed',
  ],
  'entries that are only proposed do not hold up a no': [
    { tracked: { ballot: 2, version: 25 }, committed: 20 },
    'THEMIS_NOT_LEADER',
  ],
  'the log gives no answer while the commit may still arrive': [
    { tracked: { ballot: 1, version: 20 }, committed: 20 },
    'THEMIS_OUTCOME_UNKNOWN',
  ],
  'it does under the same ballot once the coordinator has given up': [
    { tracked: { ballot: 1, version: 20 }, committed: 20, hasEnded: true },
    'THEMIS_NOT_LEADER',
  ],
};

for (const [name, [home, outcome]] of Object.entries(cases)) {
  test(name, async () => assert.is(await outcomeAt(home), outcome));
}

test.run();
