/** What goes wrong in the thread of all states concerns the state that it happened to. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/base/index.js';
import { nodeTimers } from '../../../src/io/index.js';
import { ReplicaStates } from '../../../src/store/backend/replica-states.js';
import { preparedReplica } from '../../engine/prepared-replica.js';
import { recordLength, writeCommandRecord } from '../../state/commands.js';

test('a record that cannot be applied fails its own state, with its code', async () => {
  const states = new ReplicaStates('portable', nodeTimers());
  const [bad, good] = await Promise.all([preparedReplica(1), preparedReplica(2)]);
  const failing = await states.open(bad.serve, bad.shared);
  const other = await states.open(good.serve, good.shared);
  const change = { key: Buffer.from('k'), value: Buffer.from('v') };
  for (const [stream, { shared }] of [bad, good].entries()) {
    // The first of the bad one leaves a gap.
    const header = { index: stream === 0 ? 2 : 1, ballot: 1, stream: stream + 1 };
    writeCommandRecord(shared.ring, 0, header, [change]);
  }
  const end = recordLength([change]) / 8;
  failing.commit(end, 2);
  other.commit(end, 1);
  assert.is(await failing.whenApplied(2).catch(codeOf), 'THEMIS_ASSERTION');
  await other.whenApplied(1);
  for (const client of [failing, other]) await client.close();
  await states.close();
});

test.run();
