/**
 * A part of a log as a watch gets it: the commands that wrote in a range, with their versions, in
 * one piece of memory. It comes from another thread, where a command is one of a million objects.
 */
import { ThemisError } from '../base/index.js';
import {
  commandHeaderBytes,
  commandOperations,
  isExpiryCommand,
  type KeyRange,
  lapsedCount,
  nextOperation,
  operationHeaderBytes,
  operationKeyBytes,
  operationKind,
  operationKinds,
  operationValue,
  territoryKey,
} from '../state/index.js';
import { isInRange, nameOf } from '../transaction/index.js';

export interface ChangePage {
  readonly memory: Uint8Array;
  /** Version of each command, and where it ends in `memory`. */
  readonly commands: readonly { readonly version: number; readonly end: number }[];
  /** Every command of the range up to this version is in the page, or before it. */
  readonly upTo: number;
  /** Where the next page is read from; null when no position is needed. */
  readonly position: number | null;
}

/** Kind of change. Keys and values are views of the page. */
export type LoggedChange =
  | { readonly kind: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** A put whose value lies on devices. */
  | { readonly kind: 'large'; readonly key: Uint8Array }
  | { readonly kind: 'delete'; readonly key: Uint8Array }
  /** Deletes an expired value. Unless it is certain, the value may have been replaced before. */
  | { readonly kind: 'expire'; readonly key: Uint8Array; readonly isCertain: boolean };

/** Selects keys by a range, or by their names. */
export type KeyFilter = KeyRange | ((name: string) => boolean);

/** A page is full at this many bytes. */
const pageBytes = 1 << 20;

export class ChangePageBuilder {
  readonly #filter: KeyFilter;
  #memory = new Uint8Array(0);
  readonly #commands: { version: number; end: number }[] = [];
  #bytes = 0;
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
    return this.#bytes >= pageBytes;
  }

  /** Takes the next command; earlier ones are skipped. Throws THEMIS_REVISION_COMPACTED. */
  add(version: number, command: Uint8Array): void {
    if (version <= this.#upTo) return;
    if (version !== this.#upTo + 1) throw changesGone(this.#upTo, version - 1);
    this.#upTo = version;
    if (isOfTerritory(command)) return;
    if (!concerns(command, this.#filter)) return;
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
    this.#commands.push({ version, end: this.#bytes });
  }

  /** Skips the entries up to this version, which are not commands of the store. */
  skipTo(version: number): void {
    this.#upTo = Math.max(version, this.#upTo);
  }

  build(position: number | null): ChangePage {
    // Buffers count a page by its length, and another thread would get the unused rest, too.
    const isExact = this.#memory.length === this.#bytes;
    const memory = isExact ? this.#memory : this.#memory.slice(0, this.#bytes);
    return { memory, commands: this.#commands, upTo: this.#upTo, position };
  }
}

/** The changes of a page, grouped by command. */
export function* commitsOf({
  memory,
  commands,
}: ChangePage): Generator<{ readonly version: number; readonly changes: readonly LoggedChange[] }> {
  let start = 0;
  for (const { version, end } of commands) {
    yield { version, changes: [...changesIn(memory.subarray(start, end))] };
    start = end;
  }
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
        yield { kind: 'large', key };
        break;
      case operationKinds.expire:
        yield { kind: 'expire', key, isCertain: lapsed !== null };
        break;
      default:
        yield { kind: 'delete', key };
    }
  }
}

/** Whether a command writes a key that passes. For a range it allocates nothing. */
function concerns(command: Uint8Array, filter: KeyFilter): boolean {
  if (typeof filter === 'function' || isExpiryCommand(command, 0)) {
    return changesIn(command, filter).next().done !== true;
  }
  const { gte, gt, lte, lt } = filter;
  const [low, high] = [gte ?? gt, lte ?? lt];
  let at = commandHeaderBytes;
  for (let left = commandOperations(command, 0); left > 0; left--) {
    const isAbove = low === undefined || compareKey(command, at, low) >= (gte ? 0 : 1);
    if (isAbove && (high === undefined || compareKey(command, at, high) <= (lte ? 0 : -1)))
      return true;
    at = nextOperation(command, at);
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

/** A page for another thread: cloning its list of objects would take longer than the writes did. */
export interface PackedPage extends Omit<ChangePage, 'commands'> {
  /** Version and end of each command. */
  readonly commands: Float64Array;
}

export function packPage(page: ChangePage): PackedPage {
  const commands = new Float64Array(2 * page.commands.length);
  let at = 0;
  for (const { version, end } of page.commands) {
    commands[at++] = version;
    commands[at++] = end;
  }
  return { ...page, commands };
}

export function unpackPage(page: PackedPage): ChangePage {
  const packed = page.commands;
  const commands: { version: number; end: number }[] = [];
  for (let at = 0; at < packed.length; at += 2) {
    commands.push({ version: packed[at] as number, end: (packed[at + 1] as number) | 0 });
  }
  return { ...page, commands };
}

function passes(name: string, filter: KeyFilter): boolean {
  return typeof filter === 'function' ? filter(name) : isInRange(name, filter);
}

/**
 * Whether the command records or deletes slots that were given away; their keys still exist at the
 * new owner.
 */
export function isOfTerritory(command: Uint8Array): boolean {
  if (commandOperations(command, 0) === 0) return false;
  const keyAt = commandHeaderBytes + operationHeaderBytes;
  const keyBytes = operationKeyBytes(command, commandHeaderBytes);
  return (
    keyBytes === territoryKey.length &&
    Buffer.compare(command.subarray(keyAt, keyAt + keyBytes), territoryKey) === 0
  );
}

/** `kept`: changes after this version are available. */
export function changesGone(since: number, kept: number): ThemisError {
  const message =
    `Changes since version ${since} are not kept any more, only those since ${kept}. Read the ` +
    'entries at a snapshot, and watch since that snapshot.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}
