/**
 * Receives a snapshot from the leader: writes its parts in order to a partial file, then syncs,
 * verifies, renames and installs it. snapshot-sender.ts describes the parts.
 */

import {
  decodeMembership,
  type MemberName,
  type Membership,
  type SnapshotPart,
} from '../../../protocols/consensus/index.js';
import { must } from '../../../runtime/base/index.js';
import { type FileHandle, type FileSystem, writeWhole } from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { snapshotPath } from '../../../storage/wal/index.js';
import { partsOf } from './snapshot-sender.js';

export interface SnapshotReceiverOptions {
  readonly group: number;
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  /**
   * The last entry that both the state and the log have; no snapshot up to it is needed. After a
   * crash the state may be ahead of the log, which then still needs a snapshot.
   */
  readonly heldIndex: () => number;
  /** Reports the durable bytes to the leader. */
  readonly answer: (
    to: number,
    ballot: number,
    index: number,
    bytes: number,
    isUsed: boolean,
  ) => void;
  /** Syncs, verifies and renames the file, off the main loop. */
  readonly adopt: (index: number) => Promise<unknown>;
  /** Rebuilds the state from the adopted snapshot. */
  readonly install: (snapshot: InstalledSnapshot) => Promise<void>;
}

export interface InstalledSnapshot {
  readonly index: number;
  readonly entryBallot: number;
  readonly chain: number;
  readonly membership: Membership;
  /** The encoded session table. */
  readonly sessions: Uint8Array;
}

interface Receiving {
  readonly index: number;
  readonly totalBytes: number;
  readonly file: FileHandle;
  head: Uint8Array;
  received: number;
}

/**
 * Invariants: one snapshot is received or installed at a time; only a verified file is installed.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #receiving: Receiving | null = null;
  #installing = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  part(from: MemberName, message: SnapshotPart & { readonly ballot: number }): void {
    if (this.#installing) return;
    const { index, ballot, totalBytes, bytes, checksum } = message;
    if (this.#options.kernel.crc32c(bytes, 0, bytes.length, 0) !== checksum) return;
    if (index <= this.#options.heldIndex()) {
      this.#options.answer(from.node, ballot, index, totalBytes, true);
      return;
    }
    const receiving = this.#acceptPart(message);
    // The leader retries after a delay; an answer would make it retry at once, in a loop.
    if (receiving === null) return;
    if (receiving.received < totalBytes) {
      this.#options.answer(from.node, ballot, index, receiving.received, false);
      return;
    }
    this.#installing = true;
    this.#install(receiving, message)
      .then(() => this.#options.answer(from.node, ballot, index, totalBytes, true))
      .catch(() => {
        // The file is damaged or could not be stored. Answering 0 makes the leader send it again.
        this.#options.answer(from.node, ballot, index, 0, false);
      })
      .finally(() => {
        this.#installing = false;
      });
  }

  close(): void {
    this.#receiving?.file.close();
    this.#receiving = null;
  }

  /** Returns null if the disk refuses the part; the transfer then restarts. */
  #acceptPart({ index, totalBytes, offset, bytes }: SnapshotPart): Receiving | null {
    try {
      const receiving = this.#begun(index, totalBytes);
      if (offset === receiving.received) this.#take(receiving, bytes);
      return receiving;
    } catch {
      this.close();
      return null;
    }
  }

  #begun(index: number, totalBytes: number): Receiving {
    const before = this.#receiving;
    if (before?.index === index && before.totalBytes === totalBytes) return before;
    this.close();
    const { fileSystem, directory } = this.#options;
    const path = `${snapshotPath(directory, index)}.partial`;
    if (fileSystem.stat(path) !== null) fileSystem.unlink(path);
    const file = fileSystem.open(path, { access: 'read-write', create: true });
    const receiving = { index, totalBytes, file, head: new Uint8Array(0), received: 0 };
    this.#receiving = receiving;
    return receiving;
  }

  /** The first part is the whole head (see snapshot-sender.ts); the others belong to the file. */
  #take(receiving: Receiving, bytes: Uint8Array): void {
    if (receiving.received === 0) receiving.head = Uint8Array.from(bytes);
    else {
      const at = receiving.received - receiving.head.length;
      writeWhole(receiving.file, bytes, bytes.length, at);
    }
    receiving.received += bytes.length;
  }

  async #install(receiving: Receiving, message: SnapshotPart): Promise<void> {
    const { kernel, adopt, install } = this.#options;
    const { file, head, index } = receiving;
    this.#receiving = null;
    file.close();
    await adopt(index);
    const [membership, sessions] = partsOf(head);
    const { entryBallot, chain } = message;
    await install({
      index,
      entryBallot,
      chain,
      membership: decodeMembership(must(membership, 'a head has a membership'), kernel),
      sessions: must(sessions, 'a head has sessions'),
    });
  }
}
