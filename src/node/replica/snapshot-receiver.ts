/**
 * Receives a snapshot from the leader: parts go to a file aside in order, the whole is synced,
 * verified and named, and then installed. See snapshot-sender.ts for what the parts are.
 */
import { must } from '../../base/index.js';
import {
  decodeMembership,
  type MemberName,
  type Membership,
  type SnapshotPart,
} from '../../consensus/index.js';
import { type FileHandle, type FileSystem, writeWhole } from '../../io/index.js';
import type { Kernel } from '../../kernel/index.js';
import { snapshotPath } from '../../wal/index.js';
import { partsOf } from './snapshot-sender.js';

export interface SnapshotReceiverOptions {
  readonly group: number;
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  /**
   * Up to where both the state and the log of the group are whole: no snapshot up to there is
   * needed. After a crash the state alone may have more, and the log cannot go on behind it.
   */
  readonly heldIndex: () => number;
  /** Tells the leader how much is durable here. */
  readonly answer: (
    to: number,
    ballot: number,
    index: number,
    bytes: number,
    isUsed: boolean,
  ) => void;
  /** Makes the file durable, checks it and names it, beside the main loop. */
  readonly adopt: (index: number) => Promise<unknown>;
  /** Makes the state anew from the snapshot that lies in the folder now. */
  readonly install: (snapshot: InstalledSnapshot) => Promise<void>;
}

export interface InstalledSnapshot {
  readonly index: number;
  readonly entryBallot: number;
  readonly chain: number;
  readonly membership: Membership;
  /** Encoded. */
  readonly sessions: Uint8Array;
}

interface Receiving {
  readonly index: number;
  readonly totalBytes: number;
  readonly file: FileHandle;
  head: Uint8Array;
  received: number;
}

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
    const receiving = this.#takenIn(message);
    // The leader sends it again after a while; an answer would have it sent at once, in a loop.
    if (receiving === null) return;
    if (receiving.received < totalBytes) {
      this.#options.answer(from.node, ballot, index, receiving.received, false);
      return;
    }
    this.#installing = true;
    this.#install(receiving, message)
      .then(() => this.#options.answer(from.node, ballot, index, totalBytes, true))
      .catch(() => {
        // It was damaged on the way, or the disk refuses it; the leader offers it again.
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

  /** Null when the disk refuses it: it begins anew then. */
  #takenIn({ index, totalBytes, offset, bytes }: SnapshotPart): Receiving | null {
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

  /** The first part is the head, whole. */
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
