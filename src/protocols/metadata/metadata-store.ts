/** The interface that the directory needs from the store of the metadata shard. */
export interface MetadataStore {
  /**
   * The ballot under which this replica may propose, or 0 while it may not. It changes whenever
   * another replica may have proposed in between.
   */
  readonly ballot: number;
  /** Returns all committed entries of a range, as of the call. */
  entries(range: EntryRange): Promise<readonly (readonly [Uint8Array, Uint8Array])[]>;
  /**
   * Writes an atomic batch, and resolves when it is committed. `operationsAt` builds the batch just
   * before it is proposed, from its log index, and refuses the write by throwing.
   */
  writeAt(operationsAt: (index: number) => readonly StorePut[]): Promise<void>;
}

export interface EntryRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export interface StorePut {
  readonly type: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}
