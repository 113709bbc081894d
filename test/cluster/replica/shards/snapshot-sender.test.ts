/** A sender that has nothing to send says so; the way of a whole snapshot is tested with both ends. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ReplicaNode } from '../../../../src/cluster/replica/shards/replica-node.js';
import { SnapshotSender } from '../../../../src/cluster/replica/shards/snapshot-sender.js';
import type { PaxosGroup } from '../../../../src/protocols/consensus/index.js';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.js';
import { snapshotPath } from '../../../../src/storage/wal/index.js';
import { firstMembership } from '../../../../src/store/core/log/first-group.js';
import { ManualClock, MemoryFileSystem, memoryTimers } from '../../../doubles/index.js';

const sessions = new Uint8Array(0);

test('without a snapshot, or on a node that stopped, it comes to nothing', async () => {
  for (const isRunning of [true, false]) {
    const ended: boolean[] = [];
    const node = {
      isRunning,
      replica: () => undefined,
      snapshotEnded: (_group: number, _to: number, installed: boolean) => ended.push(installed),
    };
    const sender = new SnapshotSender({
      group: 1,
      node: () => node as Pick<ReplicaNode, keyof typeof node> as ReplicaNode,
      directory: '/s',
      fileSystem: new MemoryFileSystem(),
      kernel,
      timers: memoryTimers(new ManualClock()),
      sessions: () => sessions,
      newest: async () => {
        if (!isRunning) throw new Error('closed');
        return 0;
      },
    });
    sender.send(2);
    for (let i = 0; i < 10; i++) await Promise.resolve();
    assert.equal(ended, isRunning ? [false] : []);
    sender.close();
  }
});

test('sending goes on when a newer snapshot takes the place of the sent one', async () => {
  const directory = '/s';
  const files = new MemoryFileSystem();
  for (const path of [directory, `${directory}/snapshots`]) files.makeDirectory(path);
  const path = snapshotPath(directory, 7);
  files.open(path, { access: 'read-write', create: true }).truncate(100);
  const ended: boolean[] = [];
  const said: number[] = [];
  const replica = {
    firstIndex: 8,
    membership: firstMembership([{ node: 1, incarnation: 1 }]),
    role: { kind: 'leader', ballot: 1, ready: true },
    nameAt: (index: number) => (index === 7 ? { index, ballot: 1, chain: 1 } : null),
  };
  const node = {
    isRunning: true,
    replica: () => replica as Pick<PaxosGroup, 'firstIndex'> as PaxosGroup,
    send: (_to: number, message: { readonly offset?: number }) => said.push(message.offset ?? -1),
    snapshotEnded: (_group: number, _to: number, installed: boolean) => ended.push(installed),
  };
  const sender = new SnapshotSender({
    group: 1,
    node: () => node as Pick<ReplicaNode, 'isRunning'> as ReplicaNode,
    directory,
    fileSystem: files,
    kernel,
    timers: memoryTimers(new ManualClock()),
    newest: async () => 7,
    sessions: () => sessions,
  });
  sender.send(2);
  for (let i = 0; i < 10; i++) await Promise.resolve();
  assert.equal([said, ended], [[0], []], 'the head was sent');
  files.unlink(path);
  replica.nameAt = () => null;
  const progress = { type: 'snapshotProgress', group: 1, index: 7, receivedBytes: 90 } as const;
  sender.progress({ node: 2, incarnation: 1 }, { ...progress, installed: false });
  assert.equal([said, ended], [[0, 90], []]);
  sender.close();
});

test.run();
