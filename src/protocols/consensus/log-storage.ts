/**
 * The storage that consensus consumes: an append-only log of records in shared memory, durable in
 * order. wal implements it; consensus declares it, so that neither imports the other.
 */
export interface LogStorage {
  /** The ring that payloads are written into. */
  readonly memory: Uint8Array;
  /**
   * Offset in `memory` for a payload, or -1 while there is no room. The caller fills it at once.
   * A payload that only deletes (`isDelete`) is also taken on a disk that has no space for others.
   */
  reserve(payloadBytes: number, isDelete?: boolean): number;
  /** Appends the reserved record. Indexes of a stream are contiguous. */
  append(stream: number, index: number, ballot: number, payloadBytes: number): void;
  /** Frees room up to a position that `durable` reported, once its records were applied. */
  release(position: number): void;
  listener: LogStorageListener;
}

export interface LogStorageListener {
  durable(stream: number, index: number, position: number): void;
  failed(error: unknown): void;
}
