/**
 * A page of a log for watches: the commands that wrote in a range, with their versions. It is one
 * buffer, because it may cross threads, where an object for each command would be costly.
 */

import { isInRange, nameOf } from '../../protocols/transaction/index.ts';
import { assert, type KeyRange, lowerBound, ThemisError } from '../../runtime/base/index.ts';
import {
  commandHeaderBytes,
  commandOperations,
  expiryBytes,
  isExpiryCommand,
  isShortCommand,
  lapsedCount,
  lapsedHeader,
  nextOperation,
  operationBytes,
  operationHeaderBytes,
  operationKey,
  operationKeyBytes,
  operationKind,
  operationKinds,
  operationValue,
  territoryKey,
  wholeCommandBytes,
  writeCommandHeader,
  writeExpiringOperation,
} from '../../storage/state/index.ts';

export interface ChangePage {
  readonly memory: Uint8Array;
  readonly commands: PageCommands;
  /** False if no command puts a large value. Absent in a page from another process. */
  readonly hasLarge?: boolean;
  /** Every command of the range up to this version is in the page, or before it. */
  readonly upTo: number;
  /** Where the next page is read from; null when no position is needed. */
  readonly position: number | null;
}

/** One change of a key. Keys and values are views of the page. */
export type LoggedChange =
  | { readonly kind: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** A put whose value lies on devices. */
  | { readonly kind: 'large'; readonly key: Uint8Array; readonly manifest: Uint8Array }
  | { readonly kind: 'delete'; readonly key: Uint8Array }
  /** Deletes an expired value. Unless it is certain, the value may have been replaced before. */
  | { readonly kind: 'expire'; readonly key: Uint8Array; readonly isCertain: boolean };

/** Selects keys by a range, or by their names. */
export type KeyFilter = KeyRange | ((name: string) => boolean);

/** A page is full at this many bytes. */
const pageBytes = 1 << 20;

/** Invariant: the page has every command of the filter up to `upTo`, in order and without a gap. */
export class ChangePageBuilder {
  readonly #filter: KeyFilter;
  #memory = new Uint8Array(0);
  /** See PageCommands. */
  readonly #commands: number[] = [];
  #hasLarge = false;
  #bytes = 0;
  #wholeBytes = 0;
  #upTo: number;

  /** For the commands after `after`. */
  constructor(filter: KeyFilter, after: number) {
    this.#filter = filter;
    this.#upTo = after;
  }

  get upTo(): number {
    return this.#upTo;
  }

  get isFull(): boolean {
    return this.#wholeBytes >= pageBytes;
  }

  /**
   * Takes the next command; earlier ones are skipped. A short command passes every filter, and its
   * reader makes it whole. Throws THEMIS_REVISION_COMPACTED.
   */
  add(version: number, command: Uint8Array): void {
    if (version <= this.#upTo) return;
    if (version !== this.#upTo + 1) throw changesGone(this.#upTo, version - 1);
    this.#upTo = version;
    if (!isShortCommand(command) && !isChangeOf(command, 0, this.#filter)) return;
    this.#wholeBytes += wholeCommandBytes(command);
    const end = this.#bytes + command.length;
    if (end > this.#memory.length) {
      const larger = new Uint8Array(
        this.#bytes === 0 ? end : Math.min(4 * end, end + pageBytes / 2),
      );
      larger.set(this.#memory);
      this.#memory = larger;
    }
    this.#memory.set(command, this.#bytes);
    this.#bytes = end;
    this.#commands.push(version, end);
    this.#hasLarge ||= putsLarge(command, 0);
  }

  /** Skips the entries up to this version, which are not commands of the store. */
  skipTo(version: number): void {
    this.#upTo = Math.max(version, this.#upTo);
  }

  build(position: number | null): ChangePage {
    // Trims the memory: limits count a page by its length, and a transfer would include the rest.
    const isExact = this.#memory.length === this.#bytes;
    const memory = isExact ? this.#memory : this.#memory.slice(0, this.#bytes);
    const commands = new PageCommands(new Float64Array(this.#commands));
    return { memory, commands, hasLarge: this.#hasLarge, upTo: this.#upTo, position };
  }
}

/** The commands of a page, each after its version. */
export function* commandsIn({ memory, commands }: ChangePage): Generator<[number, Uint8Array]> {
  for (let at = 0; at < commands.length; at++) {
    yield [commands.versionAt(at), memory.subarray(commands.startAt(at), commands.startAt(at + 1))];
  }
}

/** A copy of the page with only the changes of these keys. Its commands must be whole. */
export function pageWithin(page: ChangePage, isKept: (key: Uint8Array) => boolean): ChangePage {
  const builder = new ChangePageBuilder({}, 0);
  for (const [version, command] of commandsIn(page)) {
    assert(!isShortCommand(command), 'a feed has made its commands whole');
    const lapsed = lapsedCount(command);
    const kept: Uint8Array[] = [];
    let at = lapsed === null ? commandHeaderBytes : nextOperation(command, commandHeaderBytes);
    for (let left = lapsed ?? commandOperations(command, 0); left > 0; left--) {
      const end = nextOperation(command, at);
      if (isKept(operationKey(command, at))) kept.push(command.subarray(at, end));
      at = end;
    }
    if (kept.length === 0) continue;
    if (lapsed !== null) {
      const { key, expiresMs } = lapsedHeader(kept.length);
      const header = new Uint8Array(operationBytes(key.length, expiryBytes));
      writeExpiringOperation(header, 0, operationKinds.expire, key, null, expiresMs);
      kept.unshift(header);
    }
    const head = new Uint8Array(commandHeaderBytes);
    writeCommandHeader(head, 0, kept.length);
    builder.skipTo(version - 1);
    builder.add(version, Buffer.concat([head, ...kept]));
  }
  builder.skipTo(page.upTo);
  return builder.build(page.position);
}

/** The changes of a page, grouped by command. */
export function* commitsOf(
  page: ChangePage,
): Generator<{ readonly version: number; readonly changes: readonly LoggedChange[] }> {
  for (const [version, command] of commandsIn(page))
    yield { version, changes: [...changesIn(command)] };
}

/** The changes of one command. */
export function* changesIn(
  command: Uint8Array,
  filter?: KeyFilter,
): Generator<LoggedChange, void, undefined> {
  const lapsed = lapsedCount(command);
  const count = lapsed ?? commandOperations(command, 0);
  let at = lapsed === null ? commandHeaderBytes : nextOperation(command, commandHeaderBytes);
  for (let i = 0; i < count; i++, at = nextOperation(command, at)) {
    const keyAt = at + operationHeaderBytes;
    const key = command.subarray(keyAt, keyAt + operationKeyBytes(command, at));
    if (filter !== undefined && !passes(nameOf(key), filter)) continue;
    switch (operationKind(command, at)) {
      case operationKinds.put:
        yield { kind: 'put', key, value: operationValue(command, at) };
        break;
      case operationKinds.blob:
        yield { kind: 'large', key, manifest: operationValue(command, at) };
        break;
      case operationKinds.expire:
        yield { kind: 'expire', key, isCertain: lapsed !== null };
        break;
      default:
        yield { kind: 'delete', key };
    }
  }
}

/** Whether the command at `start` belongs in a page. For a range it allocates nothing. */
export function isChangeOf(memory: Uint8Array, start: number, filter: KeyFilter): boolean {
  if (isOfTerritory(memory, start)) return false;
  if (typeof filter === 'function' || isExpiryCommand(memory, start)) {
    return changesIn(memory.subarray(start), filter).next().done !== true;
  }
  const { gte, gt, lte, lt } = filter;
  const low = gte ?? gt;
  const high = lte ?? lt;
  let at = start + commandHeaderBytes;
  for (let left = commandOperations(memory, start); left > 0; left--) {
    const isAbove = low === undefined || compareKey(memory, at, low) >= (gte ? 0 : 1);
    if (isAbove && (high === undefined || compareKey(memory, at, high) <= (lte ? 0 : -1)))
      return true;
    at = nextOperation(memory, at);
  }
  return false;
}

export function putsLarge(memory: Uint8Array, start: number): boolean {
  let at = start + commandHeaderBytes;
  for (let left = commandOperations(memory, start); left > 0; left--) {
    if (operationKind(memory, at) === operationKinds.blob) return true;
    at = nextOperation(memory, at);
  }
  return false;
}

/** Compares the key of the operation at `at` with a bound. */
function compareKey(command: Uint8Array, at: number, bound: Uint8Array): number {
  const keyBytes = operationKeyBytes(command, at);
  const keyAt = at + operationHeaderBytes;
  for (let i = 0; i < keyBytes && i < bound.length; i++) {
    const difference = (command[keyAt + i] as number) - (bound[i] as number);
    if (difference !== 0) return difference;
  }
  return keyBytes - bound.length;
}

/** A page as plain data, for another thread. */
export interface PackedPage extends Omit<ChangePage, 'commands'> {
  readonly commands: PageCommands['packed'];
}

export function packPage(page: ChangePage): PackedPage {
  return { ...page, commands: page.commands.packed };
}

export function unpackPage(page: PackedPage): ChangePage {
  return { ...page, commands: new PageCommands(page.commands) };
}

function passes(name: string, filter: KeyFilter): boolean {
  return typeof filter === 'function' ? filter(name) : isInRange(name, filter);
}

/**
 * Whether the command records or deletes slots that were given away; their keys still exist at the
 * new owner.
 */
export function isOfTerritory(memory: Uint8Array, start = 0): boolean {
  if (commandOperations(memory, start) === 0) return false;
  return compareKey(memory, start + commandHeaderBytes, territoryKey) === 0;
}

/** `kept`: changes after this version are available. */
export function changesGone(since: number, kept: number): ThemisError {
  const message =
    `Changes since version ${since} are not kept any more, only those since ${kept}. Read the ` +
    'entries at a snapshot, and watch since that snapshot.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}

export interface PageCommand {
  readonly version: number;
  /** Where it ends in the memory of the page. */
  readonly end: number;
}

/** The commands of a page, packed into one array to save an object for each. */
export class PageCommands implements Iterable<PageCommand> {
  /** Version and end of each command. Versions rise. */
  readonly packed: Float64Array;

  constructor(packed: Float64Array) {
    this.packed = packed;
  }

  static of(commands: readonly PageCommand[]): PageCommands {
    const packed = new Float64Array(2 * commands.length);
    let at = 0;
    for (const { version, end } of commands) {
      packed[at++] = version;
      packed[at++] = end;
    }
    return new PageCommands(packed);
  }

  get length(): number {
    return this.packed.length >> 1;
  }

  versionAt(index: number): number {
    return this.packed[2 * index] as number;
  }

  /** Offset of a command; for `length`, the end of the last one. */
  startAt(index: number): number {
    return index === 0 ? 0 : (this.packed[2 * index - 1] as number) | 0;
  }

  /** How many have this version or an earlier one. */
  countUpTo(version: number): number {
    return lowerBound(0, this.length, (at) => this.versionAt(at) <= version);
  }

  *[Symbol.iterator](): Iterator<PageCommand> {
    for (let at = 0; at < this.length; at++) {
      yield { version: this.versionAt(at), end: this.startAt(at + 1) };
    }
  }
}
