/** The store of shard 0, as the cluster's directory needs it. The engine has the adapter. */
export interface MetadataStore {
  /**
   * The ballot under which this replica may propose, or 0 while it may not. It changes whenever
   * another replica may have proposed in between.
   */
  readonly ballot: number;
  /** All entries of a range, as they are committed at the call. */
  entries(range: EntryRange): Promise<readonly (readonly [Uint8Array, Uint8Array])[]>;
  /**
   * Writes an atomic batch that is made for the index it gets, just before it is proposed. Resolves
   * when it is committed. An error thrown by `operationsAt` refuses the write.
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
