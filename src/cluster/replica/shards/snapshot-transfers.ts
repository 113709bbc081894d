/** Connects the sender and the receiver of a replica's snapshots to its node and its folder. */

import type { Backend, ComputeTarget } from '../../../store/core/index.js';
import { SnapshotReceiver, type SnapshotReceiverOptions } from './snapshot-receiver.js';
import { SnapshotSender, type SnapshotSenderOptions } from './snapshot-sender.js';

interface TransferOptions {
  readonly backend: Backend;
  readonly group: number;
  readonly setting: ComputeTarget;
}

type TransferHost = Pick<SnapshotSenderOptions, 'node' | 'begins' | 'newest' | 'sessions'> &
  Pick<SnapshotReceiverOptions, 'heldIndex' | 'install'>;

export class SnapshotTransfers {
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly #group: number;
  readonly #host: TransferHost;

  constructor({ backend, group, setting }: TransferOptions, host: TransferHost) {
    this.#group = group;
    this.#host = host;
    const { fileSystem, timers } = backend;
    const files = {
      group,
      directory: setting.directory,
      fileSystem,
      kernel: backend.kernel.kernel,
    };
    this.sender = new SnapshotSender({ ...files, ...host, timers });
    this.receiver = new SnapshotReceiver({
      ...files,
      ...host,
      answer: (to, ballot, index, receivedBytes, installed) => {
        this.#report(to, { ballot, index, receivedBytes, installed });
      },
      adopt: (index) => backend.compute('adopt-snapshot', { ...setting, index }),
    });
  }

  /** Asks the leader for a snapshot, when local snapshots and the log cannot rebuild the state. */
  request(): void {
    const node = this.#host.node();
    const replica = node.isRunning ? node.replica(this.#group) : undefined;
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

  #report(
    to: number,
    progress: { ballot: number; index: number; receivedBytes: number; installed: boolean },
  ): void {
    const node = this.#host.node();
    if (node.isRunning)
      node.send(to, { type: 'snapshotProgress', group: this.#group, ...progress });
  }
}
