/**
 * One device, as the main loop sees it: its state, its volumes, its queue of writes, its
 * compaction. All file calls are made by its thread.
 */

import { assert, bufferOf, type FileRepair, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { queueMicrotask } from '../../runtime/io/index.ts';
import { type AppendJob, AppendQueue } from './append-queue.ts';
import { Compaction } from './compaction.ts';
import { DeviceCall } from './device-call.ts';
import { type DeviceFault, faultError, faultOf } from './device-fault.ts';
import type { DeviceIdentity } from './device-identity.ts';
import type { RecognizedDevice } from './device-recognition.ts';
import type { DeviceSetDeps } from './device-set-deps.ts';
import {
  type DeviceEvent,
  type DeviceState,
  isFull,
  isWritable,
  step,
  takesCopies,
  whyOf,
} from './device-state.ts';
import type { DeviceRole } from './device-table.ts';
import { type FragmentName, sealedFragment } from './fragment.ts';
import type { FragmentIndex, FragmentSpot, IndexedFragment } from './fragment-index.ts';
import { listedFragments, listLength } from './fragment-list.ts';
import type { DeviceRoom } from './free-space.ts';
import { type Volume, VolumeBook } from './volume-book.ts';
import type { LoadedVolume } from './volume-files.ts';

export interface DeviceListener {
  readonly changed: (device: Device) => void;
  readonly damaged: (device: Device, name: FragmentName, why: string) => void;
}

export interface DeviceDeps extends DeviceSetDeps, RecognizedDevice {
  readonly number: number;
  readonly index: FragmentIndex;
  readonly listener: DeviceListener;
}

const noId = new Uint8Array(16);
/** The part of a volume that may stay a hole. Every full volume ends in a small one. */
const holePartMax = 1 / 8;

/** A device as placement, reads, repair and status see it. */
export type DeviceView = Readonly<
  Pick<Device, 'number' | 'id' | 'path' | 'role' | 'state' | 'why' | 'isWritable' | 'isFull'> &
    Pick<Device, 'fragments' | 'liveBytes' | 'deadBytes' | 'freeBytes'>
>;

export class Device {
  /** Unique within this store, and never reused. */
  readonly number: number;
  readonly path: string;
  readonly #deps: DeviceDeps;
  readonly #index: FragmentIndex;
  #role: DeviceRole;
  #state: DeviceState;
  #identity: DeviceIdentity | null;
  #call: DeviceCall;
  // Replaced when the folder gets its identity, or returns.
  #book: VolumeBook;
  #queue: AppendQueue;
  #compaction: Compaction;
  #isClosed = false;
  #closing: Promise<void> | null = null;
  #indexing: Promise<void> = Promise.resolve();
  #freeBytes = 0;
  /** Free bytes at the last probe, ignoring space freed since. */
  #probedFreeBytes = 0;
  /** False when its file system is full, possibly because of other devices. */
  #hasRoom = true;
  #readErrors = 0;

  constructor(deps: DeviceDeps) {
    this.number = deps.number;
    this.path = deps.path;
    this.#deps = deps;
    this.#index = deps.index;
    this.#role = deps.role;
    this.#state = deps.state;
    this.#identity = deps.identity;
    this.#call = this.#callOf(deps.identity);
    [this.#book, this.#queue, this.#compaction] = this.#start();
  }

  get role(): DeviceRole {
    return this.#role;
  }

  set role(role: DeviceRole) {
    this.#role = role;
    this.#deps.listener.changed(this);
  }

  get condition(): DeviceState {
    return this.#state;
  }

  get state(): DeviceState['kind'] {
    return this.#state.kind;
  }

  /** Why it is not healthy; empty when it is. */
  get why(): string {
    return whyOf(this.#state);
  }

  /** True when it accepts no fragments until there is room again. */
  get isFull(): boolean {
    return isFull(this.#state);
  }

  /** Number of indexed fragments on this device. */
  get fragments(): number {
    return this.#book.fragments;
  }

  /** Bytes that its fragments occupy. */
  get liveBytes(): number {
    return this.#book.liveBytes;
  }

  /** Bytes that compaction can free. */
  get deadBytes(): number {
    return this.#book.deadBytes;
  }

  get identity(): DeviceIdentity | null {
    return this.#identity;
  }

  /** 32 hexadecimal digits; empty while the folder is not a device yet. */
  get id(): string {
    const identity = this.#identity;
    return identity === null ? '' : bufferOf(identity.deviceId).toString('hex');
  }

  /** Null while the folder was never a device. */
  get deviceId(): Uint8Array | null {
    return this.#identity?.deviceId ?? this.#deps.knownId;
  }

  get call(): DeviceCall {
    return this.#call;
  }

  /** Free bytes on its file system at the last probe. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** True when fragments may be appended: not when it failed, is full, or takes no writes. */
  get isWritable(): boolean {
    return this.#refusal() === null;
  }

  /** Advances the state machine and notifies the listener of a change. */
  apply(event: DeviceEvent): void {
    const before = this.#state;
    this.#state = step(before, event);
    if (this.#state === before) return;
    if (this.#state.kind === 'failed') this.#queue.refuse(this.#failedError());
    if (event.kind === 'room') this.#book.release();
    // A full device also compacts volumes that are otherwise not worth it.
    if (event.kind === 'room' || event.kind === 'full') this.#compaction.wake();
    this.#deps.listener.changed(this);
  }

  /** Applies a fault to the state; returns the error for the caller. */
  faulted(fault: DeviceFault): ThemisError {
    if (fault.kind !== 'transient') this.apply({ kind: fault.kind, why: fault.why });
    return faultError(this.path, fault);
  }

  /** Fails a device that this store must not use now; each probe tries it again. */
  keepAway(refusal: ThemisError): void {
    this.apply({ kind: 'vanished', why: refusal.message });
  }

  /**
   * Records a failed read. One failure degrades the device; many mark it broken. Returns true if
   * the folder should be probed.
   */
  readFailed(code: string, why: string): boolean {
    const { kind } = faultOf({ code });
    if (kind !== 'broken') return kind === 'vanished';
    this.#readErrors++;
    const isBroken = this.#readErrors > limits.deviceReadErrorsMax;
    this.apply({ kind: isBroken ? 'broken' : 'damage', why });
    return false;
  }

  /** Initializes the folder with this identity; null, or the error. */
  async initialize(identity: DeviceIdentity): Promise<ThemisError | null> {
    this.#call = this.#callOf(identity);
    const made = await this.#call.run('initialize', { identity });
    if (made.kind === 'fault') return this.faulted(made.fault);
    this.#identity = identity;
    [this.#book, this.#queue, this.#compaction] = this.#start();
    // An earlier attempt may have found the drive full.
    this.apply({ kind: 'room' });
    return null;
  }

  /** Records in the device's folder that this generation writes to it. */
  async writeGeneration(generation: number): Promise<void> {
    const identity = { ...must(this.#identity, 'a device with an identity'), generation };
    const written = await this.#call.run('write-identity', { identity });
    if (written.kind === 'fault') this.faulted(written.fault);
    else this.#identity = identity;
  }

  /** Indexes the fragments of all volumes. Faults change the state; returns the first one's error. */
  async load(): Promise<ThemisError | null> {
    const listed = await this.#call.run('list-volumes', {});
    if (listed.kind === 'fault') return this.#notLoaded(listed.fault);
    let failure: ThemisError | null = null;
    this.#freeBytes = listed.value.room.freeBytes;
    if (listed.value.isBare) this.apply({ kind: 'begin-rebuild', why: 'its volumes were gone' });
    const doubled: FragmentName[] = [];
    const scanned: Volume[] = [];
    for (const volume of listed.value.volumes) {
      const loaded = await this.#call.run('load-volume', { volume });
      if (loaded.kind === 'fault') {
        const error = this.#notLoaded(loaded.fault);
        failure ??= error;
        continue;
      }
      const { source } = loaded.value;
      // A crash may have left a hole.
      if (source === 'index') await this.#trim(loaded.value);
      const taken = this.#take(loaded.value, doubled);
      if (source === 'scan') scanned.push(taken);
      if (loaded.value.repair !== undefined) this.repaired(loaded.value.repair);
    }
    for (const name of doubled) await this.#resolve(name);
    for (const volume of scanned) this.#indexLater(volume);
    this.#compaction.wake();
    return failure;
  }

  repaired(repair: FileRepair): void {
    this.#deps.repaired?.(repair);
  }

  /** Drops and reloads all state of the device after its folder has returned. */
  async reload(identity: DeviceIdentity): Promise<void> {
    await this.idle();
    this.#identity = identity;
    this.#call = this.#callOf(identity);
    this.#index.removeDevice(this.number);
    [this.#book, this.#queue, this.#compaction] = this.#start();
    this.apply({ kind: 'returned', why: 'it was away, and came back' });
    await this.load();
  }

  append(append: AppendJob): void {
    const refusal = this.#refusal();
    if (refusal === null) this.#queue.push(append);
    else queueMicrotask(() => append.done(refusal));
  }

  isQueued(name: FragmentName): boolean {
    return this.#queue.isQueued(name);
  }

  /** Removes a fragment from this device. */
  forget(name: FragmentName, spot: FragmentSpot): boolean {
    if (this.#drop(name, spot) === null) return false;
    this.#compaction.wake();
    return true;
  }

  /** Frees all garbage; false if some may be left. */
  async purge(): Promise<boolean> {
    // This folder has never been a device.
    if (this.deviceId === null) return true;
    const compaction = this.#compaction;
    return (await compaction.purge()) && compaction === this.#compaction;
  }

  /** Applies the result of a probe. */
  noteRoom(room: DeviceRoom): void {
    const isMore = room.freeBytes > this.#probedFreeBytes;
    this.#probedFreeBytes = room.freeBytes;
    this.#takeRoom(room);
    if (room.hasRoom) return;
    // Volumes whose copies had no room may be compacted now.
    if (isMore) this.#book.release();
    this.#compaction.wake();
  }

  /** Waits for writes in flight and writes the indexes of open volumes; safe to call twice. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    const message = `Device ${this.path} was closed before the fragment was written.`;
    this.#queue.refuse(new ThemisError('THEMIS_CLOSED', message));
    await this.#compaction.idle();
    await this.#queue.idle();
    await this.#indexing;
    if (this.#state.kind === 'failed' || this.#identity === null) return;
    const current = this.#book.current;
    if (current !== null && !this.#queue.isIndexed) this.#indexLater(current);
    await this.#indexing;
  }

  /** Waits until nothing is written, copied or freed. */
  async idle(): Promise<void> {
    await this.#queue.idle();
    await this.#compaction.idle();
    await this.#indexing;
  }

  #takeRoom({ freeBytes, hasRoom }: DeviceRoom): void {
    this.#freeBytes = freeBytes;
    this.#hasRoom = hasRoom;
    if (hasRoom) this.apply({ kind: 'room' });
  }

  /** Fails the device: fragments that could not be loaded must not count as absent. */
  #notLoaded(fault: DeviceFault): ThemisError {
    const kind = fault.kind === 'broken' ? 'broken' : 'vanished';
    this.apply({ kind, why: fault.why });
    return faultError(this.path, fault);
  }

  #callOf(identity: DeviceIdentity | null): DeviceCall {
    const { threads, path, clusterId, kernelName: kernel } = this.#deps;
    const deviceId = identity?.deviceId ?? noId;
    return new DeviceCall(threads, { path, clusterId, deviceId, kernel });
  }

  #start(): [VolumeBook, AppendQueue, Compaction] {
    const call = this.#call;
    const book = new VolumeBook(this.#deps.volumeBytes ?? limits.volumeBytes);
    const queue = new AppendQueue({
      call,
      book,
      isInside: this.path.startsWith(`${this.#deps.directory}/`),
      refusal: (kind) => (kind === 'copy' ? this.#copyRefusal() : this.#refusal()),
      appended: (group, volume, position) => this.#appended(group, volume, position),
      faulted: (fault) => this.faulted(fault),
      sealed: (volume) => {
        this.#indexLater(volume);
        // Much of it may be garbage already.
        compaction.wake();
      },
    });
    const compaction = new Compaction({
      device: this.number,
      call,
      book,
      queue,
      index: this.#index,
      copies: () => {
        if (this.#copyRefusal() !== null) return 'none';
        return isFull(this.#state) || !this.#hasRoom ? 'all' : 'some';
      },
      mayFree: () =>
        !this.#isClosed &&
        this.#deps.isReadOnly !== true &&
        this.#state.kind !== 'failed' &&
        this.#identity !== null,
      damaged: (name, why) => this.#deps.listener.damaged(this, name, why),
      faulted: (fault) => this.faulted(fault),
      freed: (room) => this.#takeRoom(room),
    });
    return [book, queue, compaction];
  }

  #refusal(): ThemisError | null {
    if (this.#isClosed) return new ThemisError('THEMIS_CLOSED', `Device ${this.path} is closed.`);
    if (this.#state.kind === 'failed' || this.#identity === null) return this.#failedError();
    if (isWritable(this.#state)) return null;
    const kind =
      this.#state.kind === 'degraded' && this.#state.cause === 'read-only' ? 'read-only' : 'full';
    return faultError(this.path, { kind, why: whyOf(this.#state), cause: undefined });
  }

  #copyRefusal(): ThemisError | null {
    return !this.#isClosed && this.#identity !== null && takesCopies(this.#state)
      ? null
      : this.#failedError();
  }

  #failedError(): ThemisError {
    const why = whyOf(this.#state) || 'it has no identity yet';
    return faultError(this.path, { kind: 'broken', why, cause: undefined });
  }

  #appended(group: readonly AppendJob[], volume: number, position: number): void {
    let offset = position;
    for (const { name, memory, offset: at, bytes } of group) {
      const sealed = sealedFragment(memory, at);
      this.#add(name, { device: this.number, volume, offset, ...sealed });
      offset += bytes;
    }
  }

  #add(name: FragmentName, fragment: IndexedFragment): number {
    const others = this.#index.add(name, fragment);
    if (others >= 0) this.#book.added(fragment.volume, fragment.bytes);
    return others;
  }

  /** Indexes a loaded volume. Adds fragments that are also in another volume to `doubled`. */
  #take(loaded: LoadedVolume, doubled: FragmentName[]): Volume {
    const { number, fileBytes, end, isSealed, rows, source } = loaded;
    const volume = this.#book.add(number, fileBytes, end, true);
    const { volumeBytes } = this.#book;
    const isCurrent = !isSealed && fileBytes <= volumeBytes;
    if (isCurrent && source === 'index' && this.#book.current === null) {
      volume.fileBytes = volumeBytes;
      this.#book.use(volume);
      this.#queue.resume();
    }
    for (const { offset, bytes, digest, ...name } of listedFragments(rows)) {
      const fragment = { device: this.number, volume: number, offset, bytes, digest };
      if (this.#add(name, fragment) > 0) doubled.push(name);
    }
    return volume;
  }

  /**
   * Resolves a fragment that is in several volumes after an interrupted compaction or a repair. The
   * newest intact copy stays.
   */
  async #resolve(name: FragmentName): Promise<void> {
    const copies = this.#index
      .places(name)
      .filter(({ device }) => device === this.number)
      .sort((a, b) => b.volume - a.volume || b.offset - a.offset);
    let isFound = false;
    for (const [i, copy] of copies.entries()) {
      const isLast = i === copies.length - 1 && !isFound;
      if (isFound || (!isLast && !(await this.#isSound(name, copy)))) this.#drop(name, copy);
      else isFound = true;
    }
  }

  async #isSound(name: FragmentName, copy: IndexedFragment): Promise<boolean> {
    const fragment = { ...name, ...copy };
    const verified = await this.#call.run('verify', { volume: copy.volume, fragment });
    return verified.kind === 'done' && verified.value;
  }

  #drop(name: FragmentName, spot: FragmentSpot): IndexedFragment | null {
    const removed = this.#index.remove(name, spot);
    if (removed !== null) this.#book.removed(removed.volume, removed.bytes);
    return removed;
  }

  #indexLater(volume: Volume): void {
    this.#indexing = this.#indexing.then(() => this.#writeIndex(volume));
  }

  /** For a volume after its last write. Ignores faults: a volume without an index is scanned. */
  async #writeIndex(volume: Volume): Promise<void> {
    const { number, end, isSealed } = volume;
    const rows = this.#index.rowsOf(this.number, number);
    if (this.#book.volume(number) !== volume || this.#state.kind === 'failed') return;
    assert(listLength(rows) === volume.fragments, 'an index lists every fragment of its volume');
    await this.#call.run('write-index', { index: { volume: number, end, isSealed, rows } });
    await this.#trim(volume);
  }

  /** Ignores faults, which only leave the hole. */
  async #trim({ number, end, fileBytes }: LoadedVolume | Volume): Promise<void> {
    if (fileBytes - end <= fileBytes * holePartMax) return;
    await this.#call.run('trim-volume', { volume: number, end });
  }
}
