/**
 * Small files without blocking the event loop: certificates, configuration, audit logs.
 *
 * Every method rejects with the system's error and its `code`. Paths are absolute.
 */
export interface BackgroundFiles {
  /** The whole file, through symbolic links; null when there is none. EFBIG above `bytesMax`. */
  read(path: string, bytesMax: number): Promise<Uint8Array | null>;
  /** Adds to the end of a file, or creates it. Resolves when durable, with the file's length. */
  append(path: string, bytes: Uint8Array): Promise<number>;
  /** Replaces a file in one step. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Gives a file new contents, or creates it: all of them or none after a crash. Resolves when
   * durable. `<path>.partial` is overwritten.
   */
  replace(path: string, bytes: Uint8Array): Promise<void>;
  /** Makes the names in a folder durable, as far as its file system can. */
  syncDirectory(path: string): Promise<void>;
}
