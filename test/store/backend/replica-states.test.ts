/** States of several replicas in one thread, on real LevelDBs. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../src/base/index.js';
import { nodeTimers } from '../../../src/io/index.js';
import { openLevelStore } from '../../../src/state/index.js';
import { ReplicaStates } from '../../../src/store/backend/replica-states.js';
import { preparedReplica } from '../../engine/prepared-replica.js';
import { recordLength, writeCommandRecord } from '../../state/commands.js';

test('each state has what its own ring says; one that is closed leaves the others', async () => {
  const states = new ReplicaStates('portable', nodeTimers());
  const open = async (stream: number) => {
    const { serve, shared } = await preparedReplica(stream);
    return { serve, ring: shared.ring, client: await states.open(serve, shared) };
  };
  const opened = await Promise.all([1, 2, 3].map(open));
  const write = async (at: number, index: number, position: number): Promise<number> => {
    const { serve, ring, client } = must(opened[at], 'three are open');
    const change = { key: Buffer.from(`key ${serve.stream}`), value: Buffer.from(`${index}`) };
    const header = { index, ballot: 1, stream: serve.stream };
    writeCommandRecord(ring, position * 8, header, [change]);
    const end = position + recordLength([change]) / 8;
    client.commit(end, index);
    await client.whenApplied(index);
    return end;
  };
  const ends = await Promise.all([0, 1, 2].map((at) => write(at, 1, 0)));
  await opened[0]?.client.close();
  await write(1, 2, ends[1] as number);
  assert.is(await opened[2]?.client.sync(), 1);
  for (const { client } of opened.slice(1)) await client.close();
  await states.close();
  for (const { serve } of opened) {
    const store = await openLevelStore(serve.statePath);
    assert.ok((await store.get(Buffer.from(`key ${serve.stream}`))) !== undefined);
    await store.close();
  }
});

test('a state that cannot be opened is told with its code', async () => {
  const states = new ReplicaStates('portable', nodeTimers());
  const { serve, shared } = await preparedReplica(1);
  const code = await states.open({ ...serve, statePath: '/dev/null/state' }, shared).catch(codeOf);
  assert.match(String(code), /^(?:THEMIS|LEVEL)_/);
  await states.close();
});

test.run();
