/** A move of slots that fails again and again is not hidden by its retries. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MembershipRecord } from '../../../../src/cluster/member/directory/membership-record.ts';
import { NodeSlots } from '../../../../src/cluster/member/directory/node-slots.ts';
import type { NodeEngine } from '../../../../src/cluster/replica/index.ts';
import { metadataStoreOn } from '../../../../src/cluster/replica/node-engine.ts';
import type { ShardLeader } from '../../../../src/cluster/router/index.ts';
import {
  beginMove,
  ClusterDirectory,
  foundingTopology,
  newShard,
} from '../../../../src/protocols/metadata/index.ts';
import { BackgroundScheduler } from '../../../../src/runtime/background/index.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { nodeClock, nodeRuntime } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { newMachine, openOn } from '../../../crash/memory-machine.ts';

test('the reason is among the findings until the move goes on', async () => {
  const { store } = await openOn(newMachine());
  const directory = new ClusterDirectory(metadataStoreOn(store));
  await directory.update(() => foundingTopology(['a:1'], 1));
  await directory.update((known) => {
    const shard = newShard(known);
    return { shards: [shard], move: beginMove(known, 1, shard.shard) };
  });
  const topology = await directory.read();
  const self = { node: 1, incarnation: 1, boot: 1 };
  const rest = { clusterId: 'c', phase: 'member', groups: 3, founders: 1, starts: [] } as const;
  const engine: Pick<NodeEngine, 'directory' | 'groupCount' | 'kernel' | 'background'> = {
    background: new BackgroundScheduler(nodeRuntime()),
    directory: async () => directory,
    groupCount: 3,
    kernel: loadKernel().kernel,
  };
  const leader: Pick<ShardLeader, 'call'> = {
    call: async () => {
      throw new ThemisError('THEMIS_STATE_CORRUPT', 'A record is damaged.');
    },
  };
  const events = new EventLog(nodeClock());
  const slots = new NodeSlots({
    environment: { events } as never,
    record: new MembershipRecord({ ...topology, ...rest, self }, async () => undefined),
    readyEngine: engine as NodeEngine,
    store: () => ({ routeTo: () => ({ leader }) }) as never,
    fail: (error) => assert.unreachable(String(error)),
  });
  const look = async (): Promise<void> => {
    const { move } = await directory.read();
    slots.poll();
    while ((await directory.read()).move?.attempt === move?.attempt) await null;
    await new Promise((resolve) => setImmediate(resolve));
  };
  await look();
  assert.equal(slots.findings(), [], 'a new leader refuses once, too');
  await look();
  await look();
  assert.match(slots.findings().join(), /do not move .* A record is damaged/);
  assert.equal(
    events.all.map(({ message }) => message),
    ['The move of slots failed, and is retried: A record is damaged.'],
  );
  await directory.update(({ move }) => (move ? { move: { ...move, phase: 'done' } } : {}));
  slots.poll();
  while (slots.findings().length > 0) await new Promise((resolve) => setImmediate(resolve));
  await store.close();
});

test('a split during another one may be repeated later; that of no shard may not', () => {
  const { slots } = foundingTopology(['a:1'], 2);
  const known = { slots, move: beginMove({ slots }, 1, 3) };
  const hasCode = (code: string) => (error: unknown) => codeOf(error) === code;
  assert.throws(() => beginMove(known, 2, 4), hasCode('THEMIS_UNAVAILABLE'));
  assert.throws(() => beginMove(known, 9, 4), hasCode('THEMIS_CONFIG_INVALID'));
});

test.run();
