/** Connects the sender and the receiver of a replica's copies to its node and its folder. */

import { isThemisError, messageOf } from '../../../runtime/base/index.js';
import { copyPath } from '../../../store/core/index.js';
import { groupName } from '../../../store/health/index.js';
import { openTables, type SentTablesDeps } from './sent-tables.js';
import { SnapshotReceiver, type SnapshotReceiverOptions } from './snapshot-receiver.js';
import { SnapshotSender, type SnapshotSenderOptions } from './snapshot-sender.js';

export interface TransferOptions extends Omit<SentTablesDeps, keyof TransferHost> {
  /** False while a node runs a release that cannot receive tables. */
  readonly copiesTables: () => boolean;
}

type TransferHost = Pick<SnapshotSenderOptions, 'newest' | 'sessions'> &
  Pick<SnapshotReceiverOptions, 'heldIndex' | 'install'> &
  Pick<SentTablesDeps, 'node' | 'replica' | 'lagging'>;

export class SnapshotTransfers {
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly #host: TransferHost & TransferOptions;
  #lastFailure = '';

  constructor(options: TransferOptions, host: TransferHost) {
    this.#host = { ...options, ...host };
    this.sender = new SnapshotSender({
      ...this.#host,
      tables: async (...what) => (options.copiesTables() ? openTables(...what, this.#host) : null),
      failed: (to, error) => {
        if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) host.replica()?.stateFailed(error);
        this.#failed(to, error);
      },
    });
    this.receiver = new SnapshotReceiver({
      ...this.#host,
      answer: (to, { ballot, index }, receivedBytes, installed) => {
        this.#report(to, { ballot, index, receivedBytes, installed });
      },
      failed: (error) => this.#failed(host.node().self.node, error),
    });
  }

  /** Resumes the copies that an earlier process was sending. */
  resume(): void {
    const { backend, setting, lagging } = this.#host;
    if (backend.fileSystem.stat(copyPath(setting)) === null) return;
    for (const to of backend.fileSystem.list(copyPath(setting)).map(Number).filter(Boolean)) {
      lagging.track(to);
      this.sender.send(to);
    }
  }

  /** Asks the leader for a snapshot, when local snapshots and the log cannot rebuild the state. */
  request(): void {
    const node = this.#host.node();
    const replica = node.runningReplica(this.#host.group);
    const leader = replica?.leader ?? null;
    if (replica === undefined || leader === null || leader === node.self.node) return;
    const { followedBallot: ballot, firstIndex, journalBase } = replica;
    const index = Math.max(firstIndex - 1, journalBase);
    this.#report(leader, { ballot, index, receivedBytes: 0, installed: false });
  }

  close(): void {
    this.sender.close();
    this.receiver.close();
  }

  #failed(node: number, error: unknown): void {
    const shard = this.#host.group;
    const message = `The copy of ${groupName(shard)} to node ${node} failed: ${messageOf(error)}`;
    if (message === this.#lastFailure) return;
    this.#lastFailure = message;
    this.#host.backend.events.record('warn', 'copy failed', message, { node, shard });
  }

  #report(
    to: number,
    progress: { ballot: number; index: number; receivedBytes: number; installed: boolean },
  ): void {
    const node = this.#host.node();
    if (node.isRunning)
      node.send(to, { type: 'snapshotProgress', group: this.#host.group, ...progress });
  }
}
