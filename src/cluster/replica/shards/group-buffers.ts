/** The buffers of one replica, as the memory of its node sees them. */
import type { PaxosGroup } from '../../../protocols/consensus/index.js';
import type { ReadCacheMeter } from '../../../storage/state/index.js';
import type { GroupBuffers, GroupMemory, KeptEntries } from './node-memory.js';
import type { ReplicaNode } from './replica-node.js';
import type { ReplicaState } from './replica-state.js';

interface GroupBuffersDeps {
  readonly group: number;
  readonly node: ReplicaNode;
  readonly state: ReplicaState;
  readonly metrics: { readonly countFailure: (error: unknown) => void };
}

/** Above every stored key, so that a compaction of it writes the memtable and merges no table. */
const noKey = Uint8Array.of(0xff, 0xff);

export function groupBuffers(
  { group, node, state, metrics }: GroupBuffersDeps,
  { ring, cache }: Pick<GroupBuffers, 'ring' | 'cache'>,
): GroupBuffers {
  return {
    ring: {
      get bytes() {
        return ring.bytes;
      },
      resize: (bytesMax) => {
        ring.resize(bytesMax);
        state.client.ringResized(bytesMax);
      },
    },
    cache,
    entries: () => {
      const replica = node.isRunning ? node.replica(group) : undefined;
      return replica && new ReplicaEntries(node, replica, state.client.appliedIndex);
    },
    // A failure of LevelDB also fails its next write, which restores the state.
    flush: () => state.store.compact(noKey, noKey).catch(metrics.countFailure),
  };
}

/** Counts reads in `meter`, and as use of the node's memory. */
export function usingMemory(meter: ReadCacheMeter, memory: () => GroupMemory): ReadCacheMeter {
  const both = ({ hits, misses }: ReadCacheMeter['values']) => ({
    hits: {
      inc: () => {
        hits.inc();
        memory().hit();
      },
    },
    misses: {
      inc: () => {
        misses.inc();
        memory().missed();
      },
    },
  });
  return { values: both(meter.values), ranges: both(meter.ranges) };
}

class ReplicaEntries implements KeptEntries {
  readonly #node: ReplicaNode;
  readonly #replica: PaxosGroup;
  readonly #appliedIndex: number;

  constructor(node: ReplicaNode, replica: PaxosGroup, appliedIndex: number) {
    this.#node = node;
    this.#replica = replica;
    this.#appliedIndex = appliedIndex;
  }

  get bytes(): number {
    return this.#replica.memoryBytes;
  }

  get isSpare(): boolean {
    const { leader, membership } = this.#replica;
    if (leader === null || leader === this.#node.self.node) return false;
    return membership.members.every(({ node }) => this.#node.hears(node));
  }

  trim(bytesMax: number): void {
    this.#replica.trim(this.#appliedIndex, bytesMax);
  }

  trimSettled(bytesMax: number): void {
    const replica = this.#replica;
    if (replica.memoryBytes <= bytesMax) return;
    // A replica that does not lead has 0 for all.
    const stored = replica.membership.members.map(({ node }) => replica.storedBy(node));
    if (stored.length > 0) replica.trim(Math.min(this.#appliedIndex, ...stored), bytesMax);
  }
}
