/** The interface of contestants in the suite `blob`: values by number, in a folder. */
import type { rebuildDevice } from './rebuild.ts';

export interface BlobPeer {
  /** Resolves when the value survives a power cut. The bytes are not changed before that. */
  put(number: number, value: Uint8Array): Promise<unknown>;
  /** The value, in memory of its own. */
  get(number: number): Promise<Uint8Array>;
  close(): Promise<unknown>;
}

export interface BlobContestant {
  readonly name: string;
  /** The guarantee of a resolved put, for the report. */
  readonly durability: string;
  /** Opens a folder that exists: empty, or filled and closed before. */
  open(folder: string): Promise<BlobPeer>;
  /** Deletes as much of a closed store as its redundancy tolerates; null if it has none. */
  readonly degrade: ((folder: string) => void) | null;
  /** Rebuilds a lost device, or does the equivalent work. */
  readonly rebuild: typeof rebuildDevice;
}
