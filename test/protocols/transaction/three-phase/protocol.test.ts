/** Three-phase commit in every order of its messages, with every loss. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { step } from '../../../../src/protocols/transaction/three-phase/participant.ts';
import {
  elect,
  type Voters,
  verdictOf,
} from '../../../../src/protocols/transaction/three-phase/recovery.ts';
import { must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { type Part, ProtocolModel } from './protocol-model.ts';

const model = new ProtocolModel({ shards: 3, electors: 2, numberMax: 2 });

test('all shards write or none does, whatever comes late, twice or never', () => {
  assert.ok(model.explore() > 10_000);
});

/** Ends what the shards have that answer, as a leader does that finds it. */
async function endAll(parts: Part[], away: number): Promise<void> {
  const ask: Voters['ask'] = async (shard, message) => {
    if (shard === away) throw new ThemisError('THEMIS_UNAVAILABLE', 'The shard has no leader.');
    const part = must(parts[shard], 'it is one of them');
    const { state, answer } = step(part.state, message);
    const hasWritten = part.hasWritten || state.kind === 'written';
    parts[shard] = { ...part, state, hasWritten };
    return answer;
  };
  const voters = { shards: [...parts.keys()], ask };
  for (const shard of parts.keys()) {
    const state = parts[shard]?.state;
    if (shard === away || state?.kind !== 'prepared') continue;
    const number = state.vote.elected + 1;
    let ending = await elect(voters, number);
    if (ending.kind === 'open') ending = await elect(voters, Math.max(number, ending.elected) + 1);
    const verdict = must(verdictOf(ending), 'a majority answers');
    for (const other of parts.keys()) {
      if (other !== away) await ask(other, { kind: 'finish', verdict });
    }
  }
}

test('from wherever they stand, two shards end it without the third, which follows', async () => {
  for (const standing of model.standings) {
    for (const away of standing.keys()) {
      const parts = [...standing];
      await endAll(parts, away);
      const others = parts.filter((_, shard) => shard !== away);
      const what = JSON.stringify({ standing, away, parts });
      assert.is(new Set(others.map(({ hasWritten }) => hasWritten)).size, 1, what);
      await endAll(parts, -1);
      assert.is(new Set(parts.map(({ hasWritten }) => hasWritten)).size, 1, what);
    }
  }
});

test.run();
