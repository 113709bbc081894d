/**
 * The directory of a cluster in the store of shard 0: nodes, shards and the map of hash slots,
 * under the names `node/<number>`, `shard/<number>`, `slots`, `move`, `power-offs` and `replicas`.
 *
 * An update reads the directory, and writes only under the ballot under which it was read: a leader
 * has all committed entries before it may propose, and no other replica commits while its ballot is
 * the highest. So the directory as read is still the newest when the update is committed.
 */
import { type KeyRange, SerialQueue, ThemisError } from '../../runtime/base/index.ts';
import {
  type DirectoryRecord,
  decodeRecord,
  directoryKey,
  directoryRange,
  encodeRecord,
  nameOfKey,
} from './directory-record.ts';
import { SlotMap } from './slot-map.ts';
import type { SlotMove } from './slot-move.ts';
import {
  decodeLevel,
  decodeMove,
  decodeNode,
  decodePowerOffs,
  decodeReplicas,
  decodeShard,
  encodeJson,
  encodeShard,
  type NodeRecord,
  type PowerOffRecord,
  type ShardRecord,
} from './topology.ts';

export interface Topology {
  /** By number, ascending. */
  readonly nodes: readonly NodeRecord[];
  readonly shards: readonly ShardRecord[];
  /** Null before there is a map. */
  readonly slots: SlotMap | null;
  /** The ratchet: see feature-level.ts. Absent until it has moved, and in an embedded cluster. */
  readonly level?: number;
  /** Replicas of each shard. Absent if there were always three. */
  readonly replicasWanted?: number;
  /** The last move of slots; absent before the first one. */
  readonly move?: SlotMove;
  /** Recent attempts to power nodes off, oldest first; absent if none. Not sent by gossip. */
  readonly powerOffs?: readonly PowerOffRecord[];
}

export interface VersionedTopology extends Topology {
  /** Grows with every update. */
  readonly revision: number;
}

/** The records that an update adds or replaces. */
export type TopologyUpdate = Partial<Topology>;

/** The interface that the directory needs from the store of the metadata shard. */
export interface MetadataStore {
  /**
   * The ballot under which this replica may propose, or 0 while it may not. It changes whenever
   * another replica may have proposed in between.
   */
  readonly ballot: number;
  /** Returns all committed entries of a range, as of the call. */
  entries(range: KeyRange): Promise<readonly (readonly [Uint8Array, Uint8Array])[]>;
  /**
   * Writes an atomic batch, and resolves when it is committed. `operationsAt` builds the batch just
   * before it is proposed, from its log index, and refuses the write by throwing.
   */
  writeAt(operationsAt: (index: number) => readonly StorePut[]): Promise<void>;
}

interface StorePut {
  readonly type: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class ClusterDirectory {
  readonly #store: MetadataStore;
  readonly #updates = new SerialQueue();

  constructor(store: MetadataStore) {
    this.#store = store;
  }

  async read(): Promise<VersionedTopology> {
    const records = await this.#records();
    let revision = 0;
    // The sum of the versions only grows, because no record is ever deleted.
    for (const { version } of records.values()) revision += version;
    return { ...topologyOf(records), revision };
  }

  /**
   * Writes the result of `updateOf` atomically; updates of one directory are serialized. Throws
   * THEMIS_NOT_LEADER when another replica may have written meanwhile.
   */
  update(updateOf: (topology: Topology) => TopologyUpdate): Promise<void> {
    return this.#updates.take(() => this.#update(updateOf));
  }

  async #update(updateOf: (topology: Topology) => TopologyUpdate): Promise<void> {
    const { ballot } = this.#store;
    const records = await this.#records();
    const values = valuesOf(updateOf(topologyOf(records)));
    if (values.length === 0) return;
    await this.#store.writeAt((index) => {
      if (ballot === 0 || this.#store.ballot !== ballot) throw notLeader();
      return values.map(([name, value]) => {
        const { version, createdIndex } = records.get(name) ?? { version: 0, createdIndex: index };
        const record = encodeRecord({ version: version + 1, createdIndex, value }, index);
        return { type: 'put', key: directoryKey(name), value: record } as const;
      });
    });
  }

  async #records(): Promise<ReadonlyMap<string, DirectoryRecord>> {
    const entries = await this.#store.entries(directoryRange);
    return new Map(entries.map(([key, value]) => [nameOfKey(key), decodeRecord(value)]));
  }
}

/** Reads only the slot map; null before there is one. */
export async function readSlots(
  get: (key: Uint8Array) => Promise<Uint8Array | undefined>,
): Promise<SlotMap | null> {
  const record = await get(directoryKey('slots'));
  return record === undefined ? null : SlotMap.decode(decodeRecord(record).value);
}

function topologyOf(records: ReadonlyMap<string, DirectoryRecord>): Topology {
  const nodes: NodeRecord[] = [];
  const shards: ShardRecord[] = [];
  const others: { -readonly [Name in keyof Topology]?: Topology[Name] } = {};
  for (const [name, { value }] of records) {
    if (name.startsWith('node/')) nodes.push(decodeNode(value));
    else if (name.startsWith('shard/')) shards.push(decodeShard(value));
    else if (name === 'slots') others.slots = SlotMap.decode(value);
    else if (name === 'move') others.move = decodeMove(value);
    else if (name === 'power-offs') others.powerOffs = decodePowerOffs(value);
    else if (name === 'level') others.level = decodeLevel(value);
    else if (name === 'replicas') others.replicasWanted = decodeReplicas(value);
  }
  nodes.sort((a, b) => a.node - b.node);
  shards.sort((a, b) => a.shard - b.shard);
  return { nodes, shards, slots: null, ...others };
}

function valuesOf(update: TopologyUpdate) {
  const { nodes = [], shards = [], slots = null, move, level } = update;
  const { powerOffs: attempts, replicasWanted: replicas } = update;
  return [
    ...nodes.map((node) => [`node/${node.node}`, encodeJson(node)] as const),
    ...shards.map((shard) => [`shard/${shard.shard}`, encodeShard(shard)] as const),
    ...(slots === null ? [] : [['slots', slots.encode()] as const]),
    ...(move === undefined ? [] : [['move', encodeJson(move)] as const]),
    ...(attempts === undefined ? [] : [['power-offs', encodeJson({ attempts })] as const]),
    ...(level === undefined ? [] : [['level', encodeJson({ level })] as const]),
    ...(replicas === undefined ? [] : [['replicas', encodeJson({ replicas })] as const]),
  ];
}

function notLeader(): ThemisError {
  const message =
    'This replica does not lead, or was elected again since the read; nothing was written.';
  return new ThemisError('THEMIS_NOT_LEADER', message);
}
