/** A snapshot's file on its way to a member: whole, in parts, damaged, interrupted, repeated. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeDriver } from '../../../../src/cluster/replica/driver/node-driver.ts';
import {
  type InstalledSnapshot,
  SnapshotReceiver,
} from '../../../../src/cluster/replica/repair/snapshot-receiver.ts';
import { SnapshotSender } from '../../../../src/cluster/replica/repair/snapshot-sender.ts';
import type {
  GroupMessage,
  PaxosGroup,
  SnapshotPart,
} from '../../../../src/protocols/consensus/index.ts';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { type FileSystem, seededRandom } from '../../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import {
  adoptSnapshot,
  openSnapshot,
  SnapshotWriter,
  snapshotPath,
} from '../../../../src/storage/wal/index.ts';
import { firstMembership } from '../../../../src/store/core/log/first-group.ts';
import {
  FaultyFileSystem,
  ManualClock,
  MemoryFileSystem,
  memoryTimers,
} from '../../../doubles/index.ts';

const identity = { clusterId: new Uint8Array(16).fill(1), nodeId: new Uint8Array(16).fill(2) };
const sessions = Uint8Array.of(1, 2, 3);
const membership = firstMembership([1, 2, 3].map((node) => ({ node, incarnation: 1 })));

function folder(): MemoryFileSystem {
  const fs = new MemoryFileSystem();
  fs.makeDirectory('/s');
  fs.makeDirectory('/s/snapshots');
  return fs;
}

function writeSnapshot(fs: MemoryFileSystem, index: number): void {
  const header = { ...identity, index, ballot: 70, createdMs: 0 };
  const writer = new SnapshotWriter(fs, snapshotPath('/s', index), kernel, header);
  for (let i = 0; i < 300; i++) {
    const key = Buffer.from(`key${String(i).padStart(4, '0')}`);
    writer.add(key, new Uint8Array(12 * KiB).fill(i), i + 1, 0);
  }
  writer.finish();
}

/** A sender and a receiver; the test carries their messages. */
function world(to: FileSystem = folder()) {
  const clock = new ManualClock();
  const from = folder();
  const failures: unknown[] = [];
  const answers: number[] = [];
  writeSnapshot(from, 40);
  const parts: SnapshotPart[] = [];
  const ended: boolean[] = [];
  const installed: InstalledSnapshot[] = [];
  const replica = {
    firstIndex: 41,
    role: { kind: 'leader', ballot: 70, ready: true },
    membership,
    sourceFor: () => 'snapshot' as const,
    nameAt: (index: number) => ({ index, ballot: 60, chain: 123 }),
  } as const;
  const group = replica as Pick<PaxosGroup, keyof typeof replica> as PaxosGroup;
  const node = {
    self: { node: 2, incarnation: 1 },
    isRunning: true,
    replica: () => group,
    runningReplica: () => group,
    send: (_to: number, message: GroupMessage): void => {
      if (message.type === 'snapshot') parts.push(message);
      if (message.type !== 'snapshotProgress') return;
      answers.push(message.receivedBytes);
      sender.progress({ node: 2, incarnation: 1 }, message);
    },
    snapshotEnded: (_group: number, _to: number, isUsed: boolean) => ended.push(isUsed),
  };
  const common = {
    group: 1,
    driver: () => node as Pick<NodeDriver, keyof typeof node> as NodeDriver,
    setting: { directory: '/s', kernel: undefined, identity },
    failed: (_node: number, error: unknown) => failures.push(error),
  };
  const ignore = () => undefined;
  const noTables = async () => null;
  const sender: SnapshotSender = new SnapshotSender({
    ...common,
    backend: {
      clock,
      timers: memoryTimers(clock),
      random: seededRandom(1),
      fileSystem: from,
      kernel: { kernel },
      compute: noTables,
    } as never,
    hasWrongRecord: () => false,
    copyRate: {} as never,
    replica: () => ({ checkpoint: { alone: noTables } }) as never,
    newest: async () => 40,
    lagging: { copyBegins: ignore, copied: ignore, rebuilt: ignore } as never,
    sessions: () => sessions,
  });
  const compute = async () => adoptSnapshot(to, '/s', 40, kernel, identity);
  const backend = {
    clock,
    timers: memoryTimers(clock),
    fileSystem: to,
    kernel: { kernel },
    compute,
  };
  const receiver = new SnapshotReceiver({
    ...common,
    backend: backend as never,
    heldIndex: () => installed.at(-1)?.index ?? 0,
    install: async (snapshot) => {
      installed.push(snapshot);
    },
  });
  const leader = { node: 1, incarnation: 1 };
  const deliver = (part: SnapshotPart): void => receiver.part(leader, { ...part, ballot: 70 });
  const settle = async (): Promise<void> => {
    for (let i = 0; i < 60; i++) await Promise.resolve();
  };
  return { clock, parts, ended, installed, sender, deliver, settle, from, to, failures, answers };
}

test('a snapshot arrives in parts, is verified, named and installed', async () => {
  const { parts, ended, installed, sender, deliver, settle, to } = world();
  sender.send(2);
  sender.send(2);
  await settle();
  let carried = 0;
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    deliver(part);
    carried++;
    await settle();
  }
  assert.ok(carried >= 4, `${carried} parts`);
  assert.equal(ended, [true]);
  assert.equal(installed, [{ index: 40, entryBallot: 60, chain: 123, membership, sessions }]);
  const { manifest } = openSnapshot(to, snapshotPath('/s', 40), kernel, identity);
  assert.is(manifest.entries, 300);
  assert.equal(to.list('/s/snapshots').length, 1);
});

test('lost, repeated and damaged parts are sent again, until it is whole', async () => {
  const { clock, parts, ended, installed, sender, deliver, settle } = world();
  sender.send(2);
  await settle();
  let turn = 0;
  while (ended.length === 0 && turn < 60) {
    const part = parts.shift();
    turn++;
    if (part === undefined) {
      clock.advance(500);
      await settle();
      continue;
    }
    if (turn % 3 === 0) continue;
    if (turn % 5 === 0) deliver({ ...part, bytes: part.bytes.map((byte) => byte ^ 1) });
    else deliver(part);
    if (turn % 4 === 0) deliver(part);
    await settle();
  }
  assert.equal(ended, [true]);
  assert.is(installed.length, 1);
});

test('over a slow link every part is sent once', async () => {
  const { clock, parts, ended, sender, deliver, settle } = world();
  sender.send(2);
  await settle();
  const offsets: number[] = [];
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    if (part.bytes.length > 0) {
      offsets.push(part.offset);
      clock.advance(5_000);
    }
    deliver(part);
    await settle();
  }
  assert.equal(ended, [true]);
  assert.equal(offsets, [...new Set(offsets)]);
});

test('a member that never answers is given up, and that is reported', async () => {
  const { clock, parts, ended, sender, settle, failures } = world();
  sender.send(2);
  await settle();
  clock.advance(60_000);
  await settle();
  assert.equal([ended, failures.length], [[false], 1]);
  assert.ok(parts.length <= 61);
  assert.is(parts.filter(({ bytes }) => bytes.length > 0).length, 1);
});

test('sending goes on when a newer snapshot takes the place of the sent one', async () => {
  const { parts, ended, sender, deliver, settle, from } = world();
  sender.send(2);
  await settle();
  from.unlink(snapshotPath('/s', 40));
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    deliver(part);
    await settle();
  }
  assert.equal(ended, [true]);
});

test('a part that a full drive refuses is reported, and sent again after a pause', async () => {
  const full = new FaultyFileSystem(folder(), { rules: [{ operation: 'open', error: 'ENOSPC' }] });
  const { clock, parts, ended, sender, deliver, settle, failures, answers } = world(full);
  const carry = async (): Promise<void> => {
    await settle();
    for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
      deliver(part);
      await settle();
    }
  };
  sender.send(2);
  await carry();
  assert.equal([ended, failures.length, answers.length], [[], 1, 2]);
  for (let probe = 0; probe < 3; probe++) {
    clock.advance(500);
    await carry();
  }
  assert.equal(ended, [true], 'the drive has space again');
});

test.run();
