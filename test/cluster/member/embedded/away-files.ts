/**
 * A store with replicas is opened while files are away, and the files return. The open has every
 * write, or is refused, names what is missing and leaves the log as it was. Then all is sound.
 */
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, KiB, messageOf } from '../../../../src/runtime/base/index.ts';
import { rejoins } from '../../../fixtures/state-repairs.ts';
import { deadline, pass } from '../../../fixtures/virtual-runtime.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openWithMovingStates,
} from '../../../worlds/embedded.ts';

/** Each picks from the log's files, oldest first, or names folders of a shard. */
export const awayFiles = {
  oldest: (wal) => wal.slice(0, 1),
  second: (wal) => wal.slice(1, 2),
  'last but one': (wal) => wal.slice(-2, -1),
  newest: (wal) => wal.slice(-1),
  'two newest': (wal) => wal.slice(-2),
  'all middle': (wal) => wal.slice(1, -1),
  'all but the newest': (wal) => wal.slice(0, -1),
  'all but the oldest': (wal) => wal.slice(1),
  all: (wal) => wal,
  snapshots: () => ['shards/group-1/snapshots'],
  'state and snapshots': () => ['shards/group-1/snapshots', 'shards/group-1/state'],
  'state and newest': (wal) => [...wal.slice(-1), 'shards/group-1/state'],
} satisfies Record<string, (wal: string[]) => string[]>;

export const pasts = ['closed', 'crashed', 'truncated'] as const;
export const returns = ['at once', 'after writes', 'after truncation'] as const;

export type AwayCase = readonly [
  files: keyof typeof awayFiles,
  nodes: number,
  past: (typeof pasts)[number],
  returned: (typeof returns)[number],
];

const value = Buffer.alloc(6 * KiB, 'v');
const keysOf = (count: number) => Array.from({ length: count }, (_, at) => bytes(`key-${at}`));
const options = clusterOptions({ shards: 2, segmentBytes: 64 * KiB });
const folderOf = (node: number) => `/cluster/node-${node}`;

function copyOf({ fileSystem, stores }: ClusterDisk): ClusterDisk {
  return { fileSystem: fileSystem.clone(), stores: stores.crashed((_, unsynced) => unsynced) };
}

function logFiles({ fileSystem }: ClusterDisk, node: number): string[] {
  const names = fileSystem.list(`${folderOf(node)}/log`).filter((name) => name.endsWith('.wal'));
  return names.sort().map((name) => `log/${name}`);
}

/** Returns the function that moves them back: snapshots beside newer ones, a state in place. */
function takeAway(disk: ClusterDisk, node: number, names: readonly string[]): () => void {
  const { fileSystem, stores } = disk;
  const move = (from: string, to: string): void => {
    if (fileSystem.stat(to)?.kind === 'directory' && fileSystem.stat(from) !== null) {
      for (const name of fileSystem.list(from)) move(`${from}/${name}`, `${to}/${name}`);
    } else if (fileSystem.stat(from) !== null) fileSystem.rename(from, to);
    if (from.endsWith('state')) stores.remove(to);
    stores.moveBelow(from, to);
  };
  const pairs = names.map((name) => {
    return [`${folderOf(node)}/${name}`, `/away-${node}-${name.replaceAll('/', '-')}`] as const;
  });
  for (const [home, away] of pairs) move(home, away);
  return () => {
    for (const [home, away] of pairs) move(away, home);
  };
}

export class AwayFiles {
  readonly #disks = new Map<string, { disk: ClusterDisk; keys: number }>();

  async check([files, count, past, returned]: AwayCase): Promise<void> {
    const before = this.#disks.get(past) ?? (await this.#written(past));
    this.#disks.set(past, before);
    const disk = copyOf(before.disk);
    const nodes = [1, 2, 3].slice(0, count);
    const putBacks = nodes.map((node) =>
      takeAway(disk, node, awayFiles[files](logFiles(disk, node))),
    );
    const logs = () => {
      return nodes.map((node) => {
        const paths = logFiles(disk, node).map((name) => `${folderOf(node)}/${name}`);
        return Buffer.concat(paths.map((path) => disk.fileSystem.bytesOf(path))).toString('latin1');
      });
    };
    const untouched = logs();
    let { keys } = before;
    const store = await openWithMovingStates(disk, options).catch((error: unknown) => {
      assert.match(String(codeOf(error)), /^THEMIS_(LOG_UNKNOWN|UNAVAILABLE)$/, messageOf(error));
      assert.match(messageOf(error), /\.wal (is|are) missing|no log files/);
      assert.equal(
        logs().map((log, at) => log === untouched[at]),
        nodes.map(() => true),
      );
      assert.ok(count > 1, 'a minority refuses no open');
      return null;
    });
    if (store?.cluster.hostsOf(1).some(({ hasLostKeys }) => hasLostKeys)) {
      // One shard fails alone: see lost-shard.test.ts.
      assert.equal([files, count], ['state and snapshots', 3]);
      await store.close();
    } else if (store !== null) {
      await expectKeys(store, keys);
      if (returned === 'after writes') keys = await write(store, keys, 4);
      if (returned === 'after truncation') keys = await truncate(store, keys);
      await this.#close(store);
    }
    // The files of a node that has rejoined may replace new ones of the same name.
    const hasRejoined = nodes.some(
      (node) => disk.fileSystem.stat(`${folderOf(node)}/lost`) !== null,
    );
    if (hasRejoined && !awayFiles[files](['wal']).every((name) => name === 'wal')) return;
    const names = nodes.map((node) => logFiles(disk, node).length);
    for (const putBack of putBacks) putBack();
    const isReplaced = (node: number, at: number) => {
      const away = awayFiles[files](logFiles(before.disk, node)).length;
      return logFiles(disk, node).length < (names[at] ?? 0) + away;
    };
    if (hasRejoined && nodes.some(isReplaced)) return;
    for (const _ of ['first', 'second']) {
      const again = await openWithMovingStates(disk, options);
      const findings = again.health().findings.join();
      await expectKeys(again, keys);
      keys = await write(again, keys, 1);
      await this.#close(again);
      assert.not.match(findings, /without its data|takes no part/);
      assert.equal(await rejoins(again), []);
      if (store === null) assert.not.match(findings, /damage/i);
    }
  }

  async #written(past: AwayCase[2]) {
    const disk = newDisk();
    const store = await openWithMovingStates(disk, options);
    const keys = await write(store, past === 'truncated' ? await truncate(store, 0) : 0, 30);
    const crashed = copyOf(disk);
    await this.#close(store);
    return { disk: past === 'crashed' ? crashed : disk, keys };
  }

  /** After every replica has caught up. */
  async #close(store: ClusterStore): Promise<void> {
    const isLate = deadline();
    const isBehind = ({ role, lag }: { role: string; lag: number | null }) => {
      return lag !== 0 || !/leader|follower/.test(role);
    };
    while (store.cluster.groups().some(({ replicas }) => replicas.some(isBehind))) {
      assert.not.ok(isLate(), JSON.stringify(store.cluster.groups()));
      await pass(20);
    }
    await store.close();
  }
}

async function write(store: ClusterStore, keys: number, more: number): Promise<number> {
  for (const key of keysOf(keys + more).slice(keys)) await store.put(key, value);
  return keys + more;
}

/** The log is kept back to the older of two snapshots. */
async function truncate(store: ClusterStore, before: number): Promise<number> {
  let keys = before;
  for (let round = 0; round < 3; round++) {
    keys = await write(store, keys, 12);
    await store.takeSnapshot();
  }
  return keys;
}

async function expectKeys(store: ClusterStore, keys: number): Promise<void> {
  const values = await store.getMany(keysOf(keys));
  assert.is(values.filter((found) => found !== undefined).length, keys, 'all writes are there');
}
