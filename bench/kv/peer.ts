/**
 * The interface of contestants in the suites `kv`, which gives them bytes, and `defaults`, which
 * gives them strings and JSON. Adapters are in bench/peers (plain modules with their own
 * dependencies) and in themis.ts.
 */
export type DurabilityMode = 'sync' | 'buffered';

/** Of the values. Keys are strings, except beside buffers. */
export type Encoding = 'buffer' | 'string' | 'json';

export interface PeerOptions {
  /** For Themis, in place of its default. */
  readonly cacheBytes?: number | undefined;
  readonly durability: DurabilityMode;
  /** Default: `buffer`. */
  readonly encoding?: Encoding;
  /** About a kilobyte or more. */
  readonly hasLongValues?: boolean;
}

export type PeerEntry<K = Uint8Array, V = Uint8Array> = readonly [key: K, value: V];

export interface Peer<K = Uint8Array, V = Uint8Array> {
  /** Resolves when the write is as durable as the peer was opened for. */
  put(key: K, value: V): Promise<unknown>;
  del(key: K): Promise<unknown>;
  get(key: K): Promise<V | undefined>;
  getSync(key: K): V | undefined;
  getMany(keys: K[]): Promise<(V | undefined)[]>;
  /** Replaces the values of keys, as one transaction; absent where a peer has none. */
  transact?(keys: K[], change: (values: readonly (V | undefined)[]) => V[]): Promise<unknown>;
  /** Writes many entries in the way that is fastest for this peer; durable after `settle`. */
  load(entries: PeerEntry<K, V>[]): Promise<unknown>;
  /** Reads up to `count` records from `start` on; the bytes of keys and values that it saw. */
  scan(start: K, count: number): Promise<number>;
  /** The same scan in the way that is fastest for this peer, for values of every encoding. */
  visit(start: K, count: number, visitor: (key: K, value: V) => void): Promise<void>;
  /** The same by `for await`; absent where a peer iterates synchronously. */
  iterate?(start: K, count: number, visitor: (key: K, value: V) => void): Promise<void>;
  /** Reads all records in order in one pass, until `visit` returns false. */
  readAll(visit: (records: number, bytes: number) => boolean): Promise<void>;
  /** Resolves when everything written is durable and applied, as far as the peer can tell. */
  settle(): Promise<unknown>;
  /** Operations acknowledged but not applied; null where there is no such thing. */
  pending(): number | null;
  close(): Promise<unknown>;
}

export interface PeerModule {
  readonly name: string;
  readonly version: string;
  /** The guarantee of each mode, for the report. */
  readonly durability: Readonly<Record<DurabilityMode, string>>;
  /** True for a variant that differs from another only in how it writes. */
  readonly writesOnly: boolean;
  /** True where keys in random order would take a page of the disk each: B-trees. */
  readonly loadsInOrder?: boolean;
  readonly lacksTransactions?: boolean;
  open(folder: string, options: PeerOptions): Promise<Peer>;
}

/** A contestant, or why it does not take part. */
export type LoadedPeer =
  | { readonly kind: 'loaded'; readonly module: PeerModule }
  | { readonly kind: 'skipped'; readonly reason: string };
