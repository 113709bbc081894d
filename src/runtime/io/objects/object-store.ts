/** Immutable objects by name, in a folder or a bucket. Names are paths with `/` between parts. */
export interface ObjectStore {
  /** Null when there is no such object. */
  get(name: string): Promise<Buffer | null>;
  has(name: string): Promise<boolean>;
  /**
   * Stores an object whole or not at all, and resolves when it is durable. Returns false and
   * changes nothing if the name is taken: of several callers, one succeeds.
   */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /** The last parts of the names directly in a folder ('' for the top), ascending. */
  list(folder: string): Promise<string[]>;
  /** Succeeds when there is no such object. */
  remove(name: string): Promise<void>;
}
