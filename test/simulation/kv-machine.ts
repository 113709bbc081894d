/**
 * The state of one replica: keys and values, sessions, and what the newest command of each session
 * answered. Its snapshots are files of the node's disk, and travel to members in parts.
 */

import type { GroupListener } from '../../src/cluster/replica/driver/driven-group.ts';
import type { NodeDriver } from '../../src/cluster/replica/driver/node-driver.ts';
import {
  type BaseRecord,
  decodeMembership,
  type Entry,
  type EntryBlock,
  type EntryName,
  entryKinds,
  type GroupRole,
  type MemberName,
  type Membership,
  type SnapshotPart,
  type SnapshotProgress,
  WriteSessionTable,
} from '../../src/protocols/consensus/index.ts';
import { bufferOf, codeOf } from '../../src/runtime/base/index.ts';
import { type FileSystem, readWhole, type Timers, writeWhole } from '../../src/runtime/io/index.ts';
import type { Kernel } from '../../src/runtime/kernel/index.ts';

export type Command =
  | { readonly f: 'put'; readonly key: string; readonly value: string }
  | { readonly f: 'append'; readonly key: string; readonly value: string }
  | { readonly f: 'delete'; readonly key: string }
  | { readonly f: 'cas'; readonly key: string; readonly from: string | null; readonly to: string };

export type Answer = boolean | 'expired';

/** Told what a command came to, and at which index. */
type Answered = (answer: Answer, index: number) => void;

interface Stored {
  readonly index: number;
  readonly ballot: number;
  readonly chain: number;
  readonly membership: Membership;
  readonly sessions: string;
  readonly values: readonly (readonly [string, string])[];
  readonly answers: readonly (readonly [number, number, boolean])[];
}

interface Sending {
  readonly bytes: Uint8Array;
  readonly stored: Stored;
  offset: number;
  /** Goes up with each part, so that a time-out knows whether it went on. */
  parts: number;
}

export interface MachineHost {
  readonly group: number;
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly timers: Timers;
  readonly sessionsMax: number;
  /** Reads the node's log on disk, after a delay. Null if it lacks the entry. */
  readonly readEntries: (first: number, last: EntryName) => Promise<EntryBlock | null>;
  /** Told of each entry that was applied, and of the state's hash behind it. */
  readonly applied: (entry: Entry, hash: number) => void;
  readonly role: (role: GroupRole) => void;
  readonly failed: (error: unknown) => void;
}

const partBytes = 700;
const stallMs = 700;

export class KvMachine implements GroupListener {
  readonly #host: MachineHost;
  readonly #path: string;
  #driver: NodeDriver | null = null;
  #values = new Map<string, string>();
  /** Of all keys with their values, in any order. */
  #valuesHash = 0;
  #answers = new Map<number, readonly [sequence: number, answer: boolean]>();
  #sessions: WriteSessionTable;
  #membership: Membership;
  #index = 0;
  /** The entry at the index. */
  #last = { ballot: 0, chain: 0 };
  #newest: Stored | null = null;
  readonly #waiting = new Map<string, Answered>();
  readonly #opened = new Map<string, (client: number) => void>();
  readonly #whenApplied: { readonly index: number; readonly run: () => void }[] = [];
  readonly #sending = new Map<number, Sending>();
  #incoming: { readonly index: number; bytes: Uint8Array; size: number } | null = null;
  readonly isBusy = false;

  constructor(host: MachineHost, first: Membership) {
    this.#host = host;
    this.#path = `/data/state-${host.group}`;
    this.#sessions = new WriteSessionTable(host.sessionsMax);
    this.#membership = first;
    const bytes = this.#read();
    if (bytes !== null) this.#load(bytes);
  }

  attach(driver: NodeDriver): void {
    this.#driver = driver;
  }

  get index(): number {
    return this.#index;
  }

  /** The newest snapshot's record of its last entry. */
  get base(): BaseRecord | null {
    if (this.#newest === null) return null;
    const { index, ballot, chain, membership, sessions } = this.#newest;
    return {
      type: 'base',
      promised: 0,
      index,
      entryBallot: ballot,
      chain,
      commitIndex: index,
      membership,
      replaces: false,
      endKnown: false,
      sessions: Buffer.from(sessions, 'base64'),
    };
  }

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  get values(): ReadonlyMap<string, string> {
    return this.#values;
  }

  whenAnswered(client: number, sequence: number, answered: Answered): void {
    this.#waiting.set(`${client}/${sequence}`, answered);
  }

  whenOpened(nonce: string, opened: (client: number) => void): void {
    this.#opened.set(nonce, opened);
  }

  whenApplied(index: number, run: () => void): void {
    if (this.#index >= index) run();
    else this.#whenApplied.push({ index, run });
  }

  committed(blocks: readonly EntryBlock[]): void {
    for (const block of blocks) {
      for (const entry of block.entries()) if (entry.index > this.#index) this.#apply(entry);
    }
    if (this.#whenApplied.length === 0) return;
    const ready = this.#whenApplied.filter(({ index }) => index <= this.#index);
    if (ready.length === 0) return;
    const rest = this.#whenApplied.filter(({ index }) => index > this.#index);
    this.#whenApplied.splice(0, this.#whenApplied.length, ...rest);
    for (const { run } of ready) run();
  }

  role(role: GroupRole): void {
    if (role.kind !== 'leader') this.#sending.clear();
    this.#host.role(role);
  }

  proposalsLost(): void {}

  membership(): void {}

  /** Takes a snapshot, and lets the log go up to it. */
  compactionWanted(): void {
    const node = this.#driver;
    const replica = node?.replica(this.#host.group);
    if (node === null || replica === undefined || this.#index === 0) return;
    if (this.#newest !== null && this.#newest.index === this.#index) return;
    const stored = this.#store();
    if (!this.#keep(this.#bytesOf(stored))) return;
    this.#newest = stored;
    const { index, ballot, chain } = stored;
    node.compact(
      this.#host.group,
      { index, ballot, chain },
      Buffer.from(stored.sessions, 'base64'),
    );
  }

  async readEntries(_to: number, first: number): Promise<EntryBlock | null> {
    const replica = this.#driver?.replica(this.#host.group);
    const last = replica?.nameAt(replica.firstIndex - 1) ?? null;
    return last === null ? null : this.#host.readEntries(first, last);
  }

  sendSnapshot(to: number): void {
    const firstIndex = this.#driver?.replica(this.#host.group)?.firstIndex ?? 0;
    // One that the log does not follow any more would help nobody.
    if ((this.#newest?.index ?? 0) < firstIndex - 1) this.compactionWanted();
    const stored = this.#newest;
    if (stored === null) {
      this.#driver?.snapshotEnded(this.#host.group, to, false);
      return;
    }
    this.#sending.set(to, { bytes: this.#bytesOf(stored), stored, offset: 0, parts: 0 });
    this.#sendPart(to);
  }

  snapshotProgress(from: MemberName, message: SnapshotProgress): void {
    const sending = this.#sending.get(from.node);
    if (sending === undefined || sending.stored.index !== message.index) return;
    if (message.installed) {
      this.#sending.delete(from.node);
      this.#driver?.snapshotEnded(this.#host.group, from.node, true);
      return;
    }
    if (message.receivedBytes <= sending.offset) return;
    sending.offset = message.receivedBytes;
    this.#sendPart(from.node);
  }

  snapshotPart(from: MemberName, message: SnapshotPart & { readonly ballot?: number }): void {
    const { kernel, group } = this.#host;
    const { bytes, checksum, index, offset, totalBytes } = message;
    if (kernel.crc32c(bytes, 0, bytes.length, 0) !== checksum) return;
    if (this.#incoming === null || this.#incoming.index !== index) {
      this.#incoming = { index, bytes: new Uint8Array(totalBytes), size: 0 };
    }
    const incoming = this.#incoming;
    if (offset === incoming.size && offset + bytes.length <= totalBytes) {
      incoming.bytes.set(bytes, offset);
      incoming.size += bytes.length;
    }
    const isWhole = incoming.size === totalBytes;
    if (isWhole && !this.#install(incoming.bytes)) return;
    if (isWhole) this.#incoming = null;
    this.#driver?.send(from.node, {
      type: 'snapshotProgress',
      group,
      ballot: message.ballot ?? 0,
      index,
      receivedBytes: incoming.size,
      installed: isWhole,
    });
  }

  stateDiverged(index: number): void {
    this.#host.failed(new Error(`state hash: the other members differ at ${index}`));
  }

  failed(error: unknown): void {
    this.#host.failed(error);
  }

  #apply(entry: Entry): void {
    const { index, kind, client, clientSequence } = entry;
    if (index !== this.#index + 1) throw new Error(`entry ${index} behind ${this.#index}`);
    const newest = this.#sessions.get(client)?.sequence;
    this.#sessions.step(entry);
    let answer: Answer = true;
    if (kind === entryKinds.command) {
      if (newest === undefined || clientSequence < newest) answer = 'expired';
      else if (clientSequence === newest) answer = this.#answers.get(client)?.[1] ?? false;
      else answer = this.#perform(textOf(entry), client, clientSequence);
    } else if (kind === entryKinds.membership) {
      this.#membership = decodeMembership(entry.payload, this.#host.kernel);
    }
    this.#index = index;
    this.#last = { ballot: entry.ballot, chain: entry.chain };
    const hash = (this.#valuesHash ^ Math.imul(index, 0x9e3779b1)) >>> 0;
    this.#host.applied(entry, hash);
    if (kind === entryKinds.command) this.#answer(`${client}/${clientSequence}`, answer);
    if (kind === entryKinds.sessionStart) {
      this.#forgetAnswers();
      const nonce = textOf(entry);
      this.#opened.get(nonce)?.(index);
      this.#opened.delete(nonce);
    }
  }

  #perform(text: string, client: number, sequence: number): boolean {
    const command = commandOf(text);
    const before = this.#values.get(command.key);
    const done = perform(this.#values, command);
    const after = this.#values.get(command.key);
    if (after !== before) {
      this.#valuesHash ^= hashOf(command.key, before) ^ hashOf(command.key, after);
    }
    this.#answers.set(client, [sequence, done]);
    return done;
  }

  /** A new session may have ended another one. */
  #forgetAnswers(): void {
    for (const known of this.#answers.keys()) {
      if (this.#sessions.get(known) === undefined) this.#answers.delete(known);
    }
  }

  #answer(key: string, answer: Answer): void {
    this.#waiting.get(key)?.(answer, this.#index);
    this.#waiting.delete(key);
  }

  #sendPart(to: number): void {
    const sending = this.#sending.get(to);
    const { group, kernel, timers } = this.#host;
    const role = this.#driver?.replica(group)?.role;
    if (sending === undefined || role?.kind !== 'leader') return;
    const { bytes, offset, stored } = sending;
    const part = bytes.subarray(offset, offset + partBytes);
    const parts = ++sending.parts;
    this.#driver?.send(to, {
      type: 'snapshot',
      group,
      ballot: role.ballot,
      index: stored.index,
      entryBallot: stored.ballot,
      chain: stored.chain,
      offset,
      totalBytes: bytes.length,
      checksum: kernel.crc32c(part, 0, part.length, 0),
      bytes: part,
    });
    timers.after(stallMs, () => {
      if (this.#sending.get(to) !== sending || sending.parts !== parts) return;
      this.#sending.delete(to);
      this.#driver?.snapshotEnded(group, to, false);
    });
  }

  /** False when the disk refused it: it is sent again. */
  #install(bytes: Uint8Array): boolean {
    const stored = this.#parsed(bytes);
    if (stored === null) return false;
    // After a crash the state may have more than the log, which still has to go on behind this.
    if (stored.index > this.#index) {
      if (!this.#keep(bytes)) return false;
      this.#take(stored);
    }
    const { index, ballot: entryBallot, chain, membership } = stored;
    const sessions = Buffer.from(stored.sessions, 'base64');
    const what = { index, entryBallot, chain, membership, sessions };
    this.#driver?.snapshotInstalled(this.#host.group, { type: 'snapshotInstalled', ...what });
    return true;
  }

  /** Its checksum, then the state as JSON. */
  #bytesOf(stored: Stored): Uint8Array {
    const bytes = Buffer.from(`0000${JSON.stringify(stored)}`);
    bytes.writeUInt32LE(this.#host.kernel.crc32c(bytes, 4, bytes.length - 4, 0), 0);
    return bytes;
  }

  /** Null when it is damaged. */
  #parsed(bytes: Uint8Array): Stored | null {
    const buffer = bufferOf(bytes);
    if (buffer.length < 4) return null;
    const checksum = this.#host.kernel.crc32c(bytes, 4, bytes.length - 4, 0);
    if (checksum !== buffer.readUInt32LE(0)) return null;
    return JSON.parse(buffer.subarray(4).toString()) as Stored;
  }

  #store(): Stored {
    const { ballot, chain } = this.#last;
    return {
      index: this.#index,
      ballot,
      chain,
      membership: this.#membership,
      sessions: bufferOf(this.#sessions.encode(this.#host.kernel)).toString('base64'),
      values: [...this.#values],
      answers: [...this.#answers].map(([client, [sequence, done]]) => [client, sequence, done]),
    };
  }

  #take(stored: Stored): void {
    this.#newest = stored;
    this.#index = stored.index;
    this.#last = { ballot: stored.ballot, chain: stored.chain };
    this.#membership = stored.membership;
    this.#values = new Map(stored.values);
    this.#valuesHash = 0;
    for (const [key, value] of this.#values) this.#valuesHash ^= hashOf(key, value);
    this.#answers = new Map(stored.answers.map(([client, ...answer]) => [client, answer]));
    const { kernel, sessionsMax } = this.#host;
    const sessions = Buffer.from(stored.sessions, 'base64');
    this.#sessions = WriteSessionTable.decode(sessions, kernel, sessionsMax);
  }

  #load(bytes: Uint8Array): void {
    const stored = this.#parsed(bytes);
    if (stored === null) throw new Error(`${this.#path} is damaged`);
    this.#take(stored);
  }

  #read(): Uint8Array | null {
    const { fileSystem } = this.#host;
    const stat = fileSystem.stat(this.#path);
    if (stat === null) return null;
    const file = fileSystem.open(this.#path, { access: 'read' });
    try {
      const bytes = new Uint8Array(stat.bytes);
      readWhole(file, bytes, bytes.length, 0);
      return bytes;
    } finally {
      file.close();
    }
  }

  /** False when the disk has no room: there is another time. Any other error ends the node. */
  #keep(bytes: Uint8Array): boolean {
    try {
      this.#write(bytes);
      return true;
    } catch (error) {
      if (codeOf(error) !== 'ENOSPC') this.#host.failed(error);
      return false;
    }
  }

  #write(bytes: Uint8Array): void {
    const { fileSystem } = this.#host;
    const partial = `${this.#path}.partial`;
    if (fileSystem.stat(partial) !== null) fileSystem.unlink(partial);
    const file = fileSystem.open(partial, { access: 'read-write', create: true });
    try {
      writeWhole(file, bytes, bytes.length, 0);
      file.sync();
    } finally {
      file.close();
    }
    fileSystem.rename(partial, this.#path);
    fileSystem.syncDirectory('/data');
  }
}

/** Commands that were read: every replica applies them, and again when it starts again. */
const known = new Map<string, Command>();
const knownMax = 4_096;

function commandOf(text: string): Command {
  let command = known.get(text);
  if (command === undefined) {
    command = JSON.parse(text) as Command;
    if (known.size === knownMax) known.clear();
    known.set(text, command);
  }
  return command;
}

export function perform(values: Map<string, string>, command: Command): boolean {
  const before = values.get(command.key) ?? null;
  switch (command.f) {
    case 'put':
      values.set(command.key, command.value);
      return true;
    case 'append':
      values.set(command.key, (before ?? '') + command.value);
      return true;
    case 'delete':
      values.delete(command.key);
      return true;
    case 'cas':
      if (before !== command.from) return false;
      values.set(command.key, command.to);
      return true;
  }
}

function hashOf(key: string, value: string | undefined): number {
  if (value === undefined) return 0;
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 16_777_619);
  for (let i = 0; i < value.length; i++) hash = Math.imul(hash ^ value.charCodeAt(i), 16_777_619);
  return hash ^ (hash >>> 15);
}

function textOf({ payload }: Entry): string {
  return bufferOf(payload).toString();
}
