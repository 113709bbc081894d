/** Calls of one kind follow each other without waiting: the first failure is what callers need. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  noGuard,
  RemoteNode,
  RemoteShard,
  ServedNode,
} from '../../../src/network/session/index.ts';
import {
  type FramePort,
  keepProcessAlive,
  memoryFramePorts,
  nodeTimers,
} from '../../../src/runtime/io/index.ts';
import type { ShardService } from '../../../src/store/contract/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';

/** A shard at a node that does not have it. */
function shardNowhere(): { readonly shard: RemoteShard; readonly close: () => void } {
  const timers = nodeTimers();
  const shared = { timers, keepAlive: keepProcessAlive };
  const unused = (): never => {
    throw new Error('only shards are called');
  };
  const served = new ServedNode({
    ...shared,
    identity: () => null,
    serviceOf: (): ShardService | undefined => undefined,
    engine: unused,
    coordinator: unused,
    report: unused,
    comparisons: unused,
    erase: unused,
    openPeer: unused,
  });
  const connect = (): FramePort => {
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    served.serve(far, noGuard);
    return near;
  };
  const node = new RemoteNode({ ...shared, number: 1, connect, lost: () => undefined });
  return { shard: new RemoteShard(node, 1), close: () => node.close() };
}

test('a scan at a node without the shard says so, and another one can be asked', async () => {
  const { shard, close } = shardNowhere();
  const expected = await codeOfFailure(shard.getMany([], { kind: 'newest' }));
  const cursor = shard.iterate({}, { kind: 'newest' });
  assert.is(await codeOfFailure(cursor.nextv(10)), expected);
  await cursor.close();
  close();
});

test.run();
