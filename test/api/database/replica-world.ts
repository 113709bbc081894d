/**
 * Nodes over memory twins in one thread: logs on memory file systems, a network in memory, time
 * that moves when a test says so.
 */

import type { GroupListener } from '../../../src/cluster/replica/driver/driven-group.ts';
import {
  NodeDriver,
  type NodeDriverOptions,
} from '../../../src/cluster/replica/driver/node-driver.ts';
import {
  type Entry,
  type EntryDraft,
  entryKinds,
  type GroupRole,
  type MemberName,
  type Membership,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import {
  type FileSystem,
  MemoryNetwork,
  seededRandom,
  type Transport,
} from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { Log, LogInlineDriver, logControlWords } from '../../../src/storage/wal/index.ts';
import { firstGroup, firstMembership } from '../../../src/store/core/log/first-group.ts';
import { reviveGroup } from '../../../src/store/core/log/journal-recovery.ts';
import { startLog } from '../../../src/store/core/log/log-service.ts';
import { ManualClock, MemoryFileSystem, memoryTimers } from '../../doubles/index.ts';

export const segmentBytes = 64 * KiB;
export const clusterId = new Uint8Array(16).fill(7);

/** Keeps what it is told. */
export class RecordingListener implements GroupListener {
  readonly entries: Entry[] = [];
  readonly roles: GroupRole[] = [];
  readonly lost: number[] = [];
  readonly failures: unknown[] = [];
  readonly diverged: number[] = [];
  readonly snapshotsFor: number[] = [];
  memberships: { readonly membership: Membership; readonly isCommitted: boolean }[] = [];
  compactions = 0;
  isBusy = false;
  committed: GroupListener['committed'] = (blocks) => {
    for (const block of blocks) this.entries.push(...block.entries());
  };
  role(role: GroupRole): void {
    this.roles.push(role);
  }
  proposalsLost(fromIndex: number): void {
    this.lost.push(fromIndex);
  }
  membership(membership: Membership, isCommitted: boolean): void {
    this.memberships.push({ membership, isCommitted });
  }
  sendSnapshot(to: number): void {
    this.snapshotsFor.push(to);
  }
  snapshotPart(): void {}
  snapshotProgress(): void {}
  compactionWanted(): void {
    this.compactions++;
  }
  stateDiverged(index: number): void {
    this.diverged.push(index);
  }
  failed(error: unknown): void {
    this.failures.push(error);
  }
  /** The commands that were committed, as text. */
  get commands(): string[] {
    return this.entries
      .filter(({ kind }) => kind === entryKinds.command)
      .map(({ payload }) => Buffer.from(payload).toString());
  }
}

export interface WorldNode {
  readonly node: NodeDriver;
  readonly log: Log;
  readonly driver: LogInlineDriver;
  readonly transport: Transport;
  readonly listeners: ReadonlyMap<number, RecordingListener>;
  readonly recovered: ReadonlyMap<number, RecoveredGroup>;
}

export interface WorldOptions {
  readonly nodes?: number;
  readonly groups?: number;
  readonly ringBytes?: number;
  readonly options?: Partial<NodeDriverOptions>;
}

export class World {
  readonly clock = new ManualClock();
  readonly #tasks: (() => void)[] = [];
  readonly network = new MemoryNetwork({ defer: (task) => this.defer(task) });
  readonly files = new Map<number, MemoryFileSystem>();
  readonly running = new Map<number, WorldNode>();
  readonly names: MemberName[];
  readonly #options: Required<WorldOptions>;
  readonly #random = seededRandom(1);

  constructor(options: WorldOptions = {}) {
    this.#options = { nodes: 3, groups: 1, ringBytes: 256 * KiB, options: {}, ...options };
    const numbers = Array.from({ length: this.#options.nodes }, (_, i) => i + 1);
    this.names = numbers.map((node) => ({ node, incarnation: 1 }));
    for (const node of numbers) {
      const fs = new MemoryFileSystem();
      fs.makeDirectory('/data');
      fs.syncDirectory('/');
      this.files.set(node, fs);
    }
  }

  defer(task: () => void): void {
    this.#tasks.push(task);
  }

  startAll(): void {
    for (const name of this.names) this.start(name);
  }

  start(self: MemberName, fileSystem: FileSystem = this.fileSystem(self.node)): WorldNode {
    const { groups, ringBytes, options } = this.#options;
    const memory = new Uint8Array(new SharedArrayBuffer(ringBytes));
    const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
    const kernel = portableKernel;
    const nodeId = new Uint8Array(16).fill(self.node);
    const numbers = Array.from({ length: groups }, (_, i) => i);
    const known = numbers.map((group) => ({ group, appliedIndex: 0, snapshot: null }));
    const { loop, writer, report } = startLog(
      {
        directory: '/data',
        identity: { clusterId, nodeId },
        syncMode: 'dsync',
        segmentBytes,
        acceptLoss: false,
        appliedIndex: 0,
        journals: { groups: known, keptBytesMax: 16 * 1024 * KiB },
      },
      {
        fileSystem,
        kernel,
        clock: this.clock,
        staging: new Uint8Array(segmentBytes),
        memory,
        control,
        meter: { batch: () => undefined },
      },
    );
    const driver = new LogInlineDriver(loop, writer, (task) => this.defer(task));
    const log = new Log(memory, control, driver);
    const { boot, ballotCeiling } = report;
    const transport = this.network.connect(self.node);
    const node = new NodeDriver({
      self,
      clusterId,
      boot,
      ballotCeiling,
      log,
      kernel,
      clock: this.clock,
      timers: memoryTimers(this.clock),
      random: this.#random,
      transport,
      endOfTurn: (task) => this.defer(task),
      ...options,
    });
    const listeners = new Map(numbers.map((group) => [group, new RecordingListener()]));
    const recovered = new Map<number, RecoveredGroup>();
    for (const found of report.journals) {
      const fresh = firstGroup(firstMembership(this.names));
      recovered.set(found.group, found.recovered === null ? fresh : reviveGroup(found.recovered));
    }
    const world = { node, log, driver, transport, listeners, recovered };
    this.running.set(self.node, world);
    for (const [group, listener] of listeners) {
      const known = recovered.get(group) ?? firstGroup(firstMembership(this.names));
      node.addGroup({ group, recovered: known, listener });
    }
    return world;
  }

  fileSystem(node: number): MemoryFileSystem {
    const fs = this.files.get(node);
    if (fs === undefined) throw new Error(`no node ${node}`);
    return fs;
  }

  node(node: number): WorldNode {
    const found = this.running.get(node);
    if (found === undefined) throw new Error(`node ${node} does not run`);
    return found;
  }

  /** Ends a node as a kill does: what it had not synced is lost. */
  kill(node: number): void {
    const { node: replica, transport } = this.node(node);
    replica.stop();
    transport.close();
    this.running.delete(node);
    this.files.set(node, this.fileSystem(node).crash('drop-unsynced'));
  }

  /** Does what is due now, without time passing. */
  async turn(): Promise<void> {
    for (let quiet = 0; quiet < 3; quiet++) {
      for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) {
        quiet = 0;
        task();
      }
      await Promise.resolve();
    }
  }

  async pass(ms: number): Promise<void> {
    for (let i = 0; i < ms; i++) {
      this.clock.advance(1);
      await this.turn();
    }
  }

  /** Lets time pass until the condition holds. */
  async until(holds: () => boolean, what: string, limitMs = 20_000): Promise<void> {
    for (let ms = 0; !holds(); ms++) {
      if (ms > limitMs) throw new Error(`not within ${limitMs} ms: ${what}`);
      await this.pass(1);
    }
  }

  /** The node that leads a group and may serve reads, or null. */
  leader(group = 0): WorldNode | null {
    for (const running of this.running.values()) {
      const role = running.node.replica(group)?.role;
      if (role?.kind === 'leader' && role.ready) return running;
    }
    return null;
  }

  async elect(group = 0): Promise<WorldNode> {
    await this.until(() => this.leader(group) !== null, `a leader of group ${group}`);
    const leader = this.leader(group);
    if (leader === null) throw new Error('it led a moment ago');
    return leader;
  }

  commandsOf(node: number, group = 0): string[] {
    return this.node(node).listeners.get(group)?.commands ?? [];
  }
}

export function command(text: string): EntryDraft {
  return { kind: entryKinds.command, payload: Buffer.from(text), client: 0, clientSequence: 0 };
}
