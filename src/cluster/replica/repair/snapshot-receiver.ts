/**
 * Receives a state from another member: writes its parts in order, then verifies and installs it.
 * snapshot-sender.ts describes the parts. The answer to the head resumes a copy of tables.
 *
 * No other member has the same tables. So when their sender is gone, the receiver installs those
 * that it has as a salvaged state, and takes the keys of the others from peers (range-repair.ts).
 */
import {
  decodeMembership,
  type GroupEvent,
  type MemberName,
  type SnapshotPart,
} from '../../../protocols/consensus/index.ts';
import {
  assert,
  bufferOf,
  compareKeys,
  harmless,
  invalidMessage,
  isThemisError,
  must,
  probe,
  SerialQueue,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type Clock,
  pause,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.ts';
import { bytesOfFiles } from '../../../storage/tables/index.ts';
import { snapshotPath } from '../../../storage/wal/index.ts';
import {
  copyPath,
  type FilePart,
  type MissingTable,
  partAt,
  type TableList,
} from '../../../store/core/index.ts';
import { groupName } from '../../../store/health/index.ts';
import { CopyProgress } from '../driver/copy-progress.ts';
import { partsOf, probeMs, type SnapshotSenderOptions } from './snapshot-sender.ts';

export interface SnapshotReceiverOptions
  extends Pick<SnapshotSenderOptions, 'backend' | 'group' | 'setting' | 'driver' | 'failed'> {
  /**
   * The last entry that both the state and the log have; no snapshot up to it is needed. After a
   * crash the state may be ahead of the log, which then still needs a snapshot.
   */
  readonly heldIndex: () => number;
  /** Rebuilds the state from the snapshot. `adopt` runs first, while no state is open. */
  readonly install: (snapshot: InstalledSnapshot, adopt?: () => Promise<void>) => Promise<void>;
}

export type InstalledSnapshot = Omit<Extract<GroupEvent, { type: 'snapshotInstalled' }>, 'type'>;

type ReceivedPart = SnapshotPart & { readonly ballot: number };

interface Receiving extends Pick<SnapshotPart, 'entryBallot' | 'chain'> {
  readonly from: number;
  readonly index: number;
  readonly totalBytes: number;
  readonly head: Uint8Array;
  /** Null for a snapshot's file. */
  readonly list: TableList | null;
  received: number;
  beganMs: number;
  heardMs: number;
}

/**
 * Invariants: parts are handled one at a time; files are verified one at a time and in order, and
 * only verified files are installed.
 */
export class SnapshotReceiver {
  /** Set from the install of an incomplete copy, until the state is whole or deleted. */
  continued: ContinuedCopy | null = null;
  readonly #options: SnapshotReceiverOptions;
  readonly #parts = new SerialQueue();
  #receiving: Receiving | null = null;
  /** The sync and check of the last complete table, beside which the next one arrives. */
  #keeping: Promise<void> = Promise.resolve();
  #failure: unknown = null;
  #isClosed = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Whether the parts of a copy keep arriving. */
  get isReceiving(): boolean {
    const { heardMs = Number.NEGATIVE_INFINITY } = this.#receiving ?? {};
    return this.#options.backend.clock.monotonicMs() - heardMs < 4 * probeMs;
  }

  /** Whether a copy has left tables here, also before the node's start. */
  get hasFiles(): boolean {
    const { backend, setting } = this.#options;
    return Boolean(unlessRefused(() => backend.fileSystem.stat(copyPath(setting, 'incoming'))));
  }

  part({ node: from }: MemberName, part: ReceivedPart): void {
    const { kernel, timers } = this.#options.backend;
    if (kernel.kernel.crc32c(part.bytes, 0, part.bytes.length, 0) !== part.checksum) return;
    const take = () =>
      this.#take(from, part).catch((error: unknown) => {
        if (!this.#isClosed) this.#options.failed(this.#options.driver().self.node, error);
        this.#failure = error;
        this.#receiving = null;
        // The next answer makes the sender begin again, which must not become a busy loop.
        return pause(timers, probeMs);
      });
    void this.#parts.take(take);
  }

  /** Asks the leader for a snapshot, when local snapshots and the log cannot rebuild the state. */
  request(): void {
    const driver = this.#options.driver();
    const replica = driver.runningReplica(this.#options.group);
    const leader = replica?.leader ?? null;
    if (replica === undefined || leader === null || leader === driver.self.node) return;
    const { followedBallot: ballot, firstIndex, journalBase } = replica;
    this.#report(leader, { ballot, index: Math.max(firstIndex - 1, journalBase) }, 0, false);
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Reports the bytes that have arrived. */
  #report(
    to: number,
    { ballot, index }: Pick<ReceivedPart, 'ballot' | 'index'>,
    receivedBytes: number,
    installed: boolean,
  ): void {
    const { group, driver } = this.#options;
    const progress = { group, ballot, index, receivedBytes, installed };
    if (driver().isRunning) driver().send(to, { type: 'snapshotProgress', ...progress });
  }

  async #take(from: number, part: ReceivedPart): Promise<void> {
    const { heldIndex, backend } = this.#options;
    const { index, totalBytes, offset, bytes } = part;
    if (this.#isClosed) return;
    if (index <= heldIndex()) return this.#report(from, part, totalBytes, true);
    if (this.#awaitsOtherThan(from)) return;
    let receiving = this.#receiving;
    if (
      receiving?.from !== from ||
      receiving.index !== index ||
      receiving.totalBytes !== totalBytes
    ) {
      if (offset > 0 || bytes.length === 0) return this.#report(from, part, 0, false);
      if (receiving !== null && this.#isWorthKeeping(receiving)) {
        await this.#installIncomplete(receiving);
        // The leader then asks where the log ends. It sends its copy after all if it cannot go on.
        return this.#report(from, part, totalBytes, true);
      }
      receiving = await this.#begin(from, part);
      this.#receiving = receiving;
    }
    receiving.heardMs = backend.clock.monotonicMs();
    const isNext = offset === receiving.received && bytes.length > 0;
    if (isNext) receiving.received += bytes.length;
    // Before the write, so that the next part travels meanwhile.
    if (receiving.received < totalBytes) this.#report(from, part, receiving.received, false);
    if (isNext) await this.#write(receiving, part);
    if (receiving.received < totalBytes) return;
    await this.#install(receiving);
    receiving.beganMs = receiving.heardMs = backend.clock.monotonicMs();
    this.#failure = null;
    this.#report(from, part, totalBytes, true);
  }

  /**
   * Only the present source can finish its tables. Waiting for it is worth as much time as its
   * parts have taken. The least wait also lets a leader learn of an install.
   */
  #awaitsOtherThan(node: number): boolean {
    if (!this.#receiving?.list || this.#receiving.from === node) return false;
    const { beganMs, heardMs } = this.#receiving;
    const mostMs = this.#isWorthKeeping(this.#receiving)
      ? limits.copySenderWaitMs
      : limits.copyKeptMs;
    const worthMs = Math.min(Math.max(heardMs - beganMs, 4 * probeMs), mostMs);
    return this.#options.backend.clock.monotonicMs() - heardMs < worthMs;
  }

  /** Ranges are slower than tables, so a copy that has hardly begun starts again. */
  #isWorthKeeping({ list, head, index, received, totalBytes, heardMs }: Receiving): boolean {
    const { backend, heldIndex } = this.#options;
    if (list === null || received === totalBytes || index <= heldIndex()) return false;
    if (backend.clock.monotonicMs() - heardMs > limits.copyKeptMs) return false;
    const arrivedBytes = received - head.length;
    const wholeFilesBytes = arrivedBytes - partAt(list, arrivedBytes).offset;
    return 100 * wholeFilesBytes >= limits.copyKeptPercentMin * totalBytes;
  }

  /** The first part is the whole head. */
  async #begin(from: number, part: SnapshotPart): Promise<Receiving> {
    const { index, entryBallot, chain, totalBytes, bytes } = part;
    const { backend, setting } = this.#options;
    const head = Uint8Array.from(bytes);
    await this.#keeping.catch(harmless('the copy resumes at a table that was not kept'));
    this.#keeping = Promise.resolve();
    const [, , json] = partsOf(head);
    const list: TableList | null = json === undefined ? null : JSON.parse(`${bufferOf(json)}`);
    const mayBeAdopted = !isThemisError(this.#failure, 'THEMIS_SNAPSHOT_CORRUPT');
    const had =
      list && (await backend.compute('open-incoming', { ...setting, list, mayBeAdopted }));
    if (had) probe('copy resumed');
    const [received, nowMs] = [head.length + (had ?? 0), backend.clock.monotonicMs()];
    const copy = { from, index, entryBallot, chain, totalBytes, head, list };
    return { ...copy, received, beganMs: nowMs, heardMs: nowMs };
  }

  async #write({ head, list, index }: Receiving, { offset, bytes }: SnapshotPart): Promise<void> {
    const { backend, setting } = this.#options;
    const at = offset - head.length;
    if (list !== null) return this.#writeTable(partAt(list, at), bytes);
    const path = `${snapshotPath(setting.directory, index)}.partial`;
    if (at === 0) backend.fileSystem.removeTree(path);
    withFile(backend.fileSystem, path, { access: 'read-write', create: at === 0 }, (file) => {
      writeWhole(file, bytes, bytes.length, at);
    });
  }

  async #writeTable(part: FilePart, bytes: Uint8Array): Promise<void> {
    const { backend, setting } = this.#options;
    await backend.compute('write-incoming', { ...setting, ...part, bytes });
    if (part.offset + bytes.length < part.file.fileBytes) return;
    await this.#keeping;
    this.#keeping = backend.compute('keep-incoming', { ...setting, ...part });
    this.#keeping.catch(harmless('the next table or the install awaits it'));
  }

  async #install(receiving: Receiving): Promise<void> {
    const { backend, setting, install } = this.#options;
    const { list, index } = receiving;
    assert(receiving === this.#receiving, 'no other copy begins while a part is handled');
    const snapshot = this.#snapshotOf(receiving);
    if (list !== null) {
      await this.#keeping;
      return install(snapshot, () => backend.compute('adopt-incoming', { ...setting, list }));
    }
    await backend.compute('adopt-snapshot', { ...setting, index });
    await install(snapshot);
  }

  /** After a crash, the copy is a snapshot that lacks tables, which a start can handle. */
  async #installIncomplete(receiving: Receiving): Promise<void> {
    const { backend, setting, install, group: shard } = this.#options;
    const { from, index, head, totalBytes } = receiving;
    const list = must(receiving.list, 'only tables are kept');
    this.#receiving = null;
    await this.#keeping.catch(harmless('that table counts as missing'));
    const missing = await backend.compute('missing-incoming', setting);
    await install(this.#snapshotOf(receiving), async () => {
      await backend.compute('adopt-incoming', { ...setting, list });
      if (!(await backend.compute('salvage-replica', { ...setting, logStart: index }))) return;
      this.continued = new ContinuedCopy(missing, totalBytes - head.length, backend.clock);
      const { node } = this.#options.driver().self;
      const { done, total } = this.continued.progress.report;
      const message =
        `Node ${node} keeps the ${done} of ${total} bytes of ${groupName(shard)} that node ` +
        `${from} has sent, and takes the rest from other replicas.`;
      backend.events.record('info', 'copy continued', message, { node, shard, done, total });
    });
  }

  #snapshotOf({ head, index, entryBallot, chain }: Receiving): InstalledSnapshot {
    const { kernel } = this.#options.backend.kernel;
    const [members, sessions] = partsOf(head);
    if (members === undefined || sessions === undefined) {
      throw invalidMessage('The head of a snapshot', 'it lacks the members or the sessions');
    }
    return { index, entryBallot, chain, membership: decodeMembership(members, kernel), sessions };
  }
}

/** The progress of a copy that has lost its sender, and takes the rest as ranges from peers. */
class ContinuedCopy {
  readonly progress: CopyProgress;
  readonly #totalBytes: number;
  #missing: readonly MissingTable[];

  constructor(missing: readonly MissingTable[], totalBytes: number, clock: Clock) {
    this.progress = new CopyProgress('bytes', clock);
    this.#totalBytes = totalBytes;
    this.#missing = missing;
    this.fetched(new Uint8Array(0));
  }

  /** Ranges arrive in ascending order. A table counts when they have passed its last key. */
  fetched(to: Uint8Array): void {
    this.#missing = this.#missing.filter(({ last }) => compareKeys(last, to) >= 0);
    this.progress.note(this.#totalBytes - bytesOfFiles(this.#missing), this.#totalBytes);
  }
}
