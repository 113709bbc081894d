/** What three-phase commit has committed, as records of one moment say. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { CommitVerdict } from '../../../../src/protocols/transaction/common/voting-messages.ts';
import { VotedCommits } from '../../../../src/protocols/transaction/three-phase/voted-commits.ts';
import { codeOf } from '../../../../src/runtime/base/index.ts';

const position = { rank: 0, shards: [1, 2, 3] };

/** Votes of shards that have prepared; null for none. */
function committedBy(...votes: readonly (readonly [number, CommitVerdict] | null)[]): string[] {
  const commits = new VotedCommits();
  for (const vote of votes) {
    const reads = { keys: [], spans: [] };
    commits.add('t', { kind: 'enlisted', position, reads, operations: [] });
    if (vote === null) continue;
    const [number, verdict] = vote;
    commits.add('t', { kind: 'vote', vote: { elected: number, attempt: { number, verdict } } });
  }
  return commits.committed();
}

test('a majority has logged the same attempt, or a shard has written', () => {
  assert.equal(committedBy([1, 'commit'], null, null), []);
  assert.equal(committedBy([1, 'commit'], [1, 'commit'], null), ['t']);
  assert.equal(committedBy([2, 'abort'], [2, 'abort'], [1, 'commit']), []);
  const written = new VotedCommits();
  written.add('t', { kind: 'finished', position });
  assert.equal(written.committed(), ['t']);
});

test('while an election is under way, nobody guesses', () => {
  let code: string | undefined;
  try {
    committedBy([1, 'commit'], [3, 'commit'], [2, 'abort']);
  } catch (error) {
    code = codeOf(error);
  }
  assert.is(code, 'THEMIS_UNAVAILABLE');
});

test.run();
