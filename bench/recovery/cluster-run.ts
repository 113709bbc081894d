/** Restarts of a cluster that holds a full directory, or transactions that are half done. */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { openAnyStore } from '../../src/api/database/open-any-store.ts';
import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.ts';
import { metadataStoreOn } from '../../src/cluster/replica/node-engine.ts';
import { ClusterDirectory, SlotMap, slotOf } from '../../src/protocols/metadata/index.ts';
import { encodeRecord, recordKey } from '../../src/protocols/transaction/common/record.ts';
import { assert, inParallel, must } from '../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../src/runtime/config/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';

export interface ClusterRun {
  readonly kind: 'fill' | 'restart';
  readonly what: 'metadata' | 'transactions';
  readonly folder: string;
  /** Records of the directory, or transactions. */
  readonly entries: number;
  readonly valueBytes: number;
}

/** Milliseconds since the open began, until it served and until everything was restored. */
export interface ClusterRestart {
  readonly openedMs: number;
  readonly writtenMs: number;
  readonly rssMiB: number;
  readonly cpuMs: number;
}

/** Every node, every shard and the map of slots. */
export const directoryRecords = limits.nodeNumberMax + limits.shardsOfClusterMax + 1;
const directoryUpdates = 20;
const shards = 4;
const inFlight = 1_024;

/** After `fill` the store stays open, so that the next start is a restart after a kill. */
export async function runOnCluster(run: ClusterRun): Promise<ClusterRestart | null> {
  const [began, cpu] = [performance.now(), process.cpuUsage()];
  const isDirectory = run.what === 'metadata';
  const options = isDirectory ? { replicas: 3, shards: 1 } : { replicas: 1, shards };
  const store = (await openAnyStore(validateOptions(run.folder, options))) as ClusterStore;
  const openedMs = performance.now() - began;
  if (run.kind === 'fill') {
    await (isDirectory ? fillDirectory(store) : fillTransactions(store, run));
    return null;
  }
  await (isDirectory ? readDirectory(store) : awaitTransactions(store));
  const writtenMs = performance.now() - began;
  const { user, system } = process.cpuUsage(cpu);
  const rssMiB = process.memoryUsage.rss() / 2 ** 20;
  if (!isDirectory) await checkTransactions(store, run);
  await store.close();
  return { openedMs, writtenMs, rssMiB, cpuMs: (user + system) / 1000 };
}

/** In a group of its own, because the cluster would act on these nodes and shards. */
async function directoryOf({ cluster }: ClusterStore): Promise<ClusterDirectory> {
  return new ClusterDirectory(metadataStoreOn((await cluster.whenServed(1)).store));
}

async function fillDirectory(store: ClusterStore): Promise<void> {
  const directory = await directoryOf(store);
  const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
  const numbers = upTo(limits.shardsOfClusterMax);
  for (const epoch of upTo(directoryUpdates)) {
    await directory.update(() => ({
      nodes: upTo(limits.nodeNumberMax).map((node) => {
        const address = `themis-${node}.themis.svc:7101`;
        return { node, incarnation: epoch, address, zone: `zone-${node % 3}`, state: 'ACTIVE' };
      }),
      shards: numbers.map((shard) => ({ shard, members: [1, 2, 3], epoch })),
      slots: SlotMap.initial(numbers),
    }));
  }
}

async function readDirectory(store: ClusterStore): Promise<void> {
  const directory = await directoryOf(store);
  await directory.update(({ nodes, shards: all }) => {
    assert(nodes.length + all.length + 1 === directoryRecords, 'the directory is whole');
    return { nodes: nodes.slice(0, 1) };
  });
}

/** The two shards of a transaction with the key that it writes in each; home is first. */
function partsOf(number: number, tags: readonly string[]) {
  return [number % shards, (number + 1) % shards].map((at) => {
    return { group: at + 1, key: Buffer.from(`${tags[at]}${number}`) };
  });
}

/** For each shard, a start of keys that belong to it. */
function tagsOf(): string[] {
  const groups = Array.from({ length: shards }, (_, at) => at + 1);
  const [slots, { kernel }] = [SlotMap.initial(groups), loadKernel()];
  const tags = Array.from({ length: 1_000 }, (_, at) => `{${at}}`);
  const ownerOf = (tag: string): number => slots.ownerOf(slotOf(Buffer.from(tag), kernel));
  return groups.map((group) => must(tags[tags.map(ownerOf).indexOf(group)], 'a key of a shard'));
}

/** Half of the transactions of each pair of shards are committed, and none is written. */
function isCommitted(number: number): boolean {
  return Math.floor(number / shards) % 2 === 0;
}

/** Logs the records of two-phase commits, as coordinators that stopped half way leave them. */
async function fillTransactions({ cluster }: ClusterStore, run: ClusterRun): Promise<void> {
  const [tags, value] = [tagsOf(), Buffer.alloc(run.valueBytes, 0x5a)];
  for (let group = 1; group <= shards; group++) await cluster.whenServed(group);
  await inParallel(run.entries, inFlight, async (number) => {
    const parts = partsOf(number, tags);
    const [home = 0, other = 0] = parts.map(({ group }) => group);
    for (const { group, key } of isCommitted(number) ? parts : parts.slice(1)) {
      const operations = [{ type: 'put', key, value }] as const;
      const record = encodeRecord(
        group === home
          ? { kind: 'committed', others: [other], operations }
          : { kind: 'prepared', home, reads: { keys: [], spans: [] }, operations },
      );
      const put = { type: 'put', key: recordKey(`bench-${number}`), value: record } as const;
      await must(cluster.leaderOf(group), 'a leader').store.writeAt(() => [put]);
    }
  });
}

async function awaitTransactions({ cluster }: ClusterStore): Promise<void> {
  for (let group = 1; group <= shards; group++) {
    while ((await cluster.whenServed(group)).store.transactionShard.participant.open > 0) {
      await sleep(2);
    }
  }
}

async function checkTransactions(store: ClusterStore, { entries }: ClusterRun): Promise<void> {
  const tags = tagsOf();
  for (let number = 0; number < entries; number += 1 + Math.floor(entries / 97)) {
    for (const { key } of partsOf(number, tags)) {
      const isWritten = (await store.get(key)) !== undefined;
      assert(isWritten === isCommitted(number), 'a transaction ends as it was decided');
    }
  }
}
