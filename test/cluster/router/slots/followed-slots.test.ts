/** A router follows the slot map until it has passed every shard that refused a call. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FollowedSlots } from '../../../../src/cluster/router/slots/followed-slots.ts';
import { SlotMap, shardNumber } from '../../../../src/protocols/metadata/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

test('a refusal during the switch to an earlier map leads on to the next one', async () => {
  const renamed = (map: SlotMap, group: number) => {
    return map.next((_, shard) => (shard === group ? shardNumber(group, 1) : shard));
  };
  const first = SlotMap.initial([1, 2]);
  const second = renamed(first, 1);
  const later = [second, renamed(second, 2)];
  const source = {
    slots: first,
    refresh: async () => {
      source.slots = later.shift() ?? source.slots;
    },
  };
  const followed = new FollowedSlots({
    source,
    timers: memoryTimers(new ManualClock()),
    keepAlive: () => () => undefined,
    found: async () => undefined,
    writerOf: () => undefined,
    write: async () => undefined,
  });
  await Promise.all([followed.moved(1), followed.moved(2)]);
  assert.equal(followed.current.shards, [shardNumber(1, 1), shardNumber(2, 1)]);
});

test.run();
