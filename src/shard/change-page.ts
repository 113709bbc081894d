/**
 * A part of a log as a watch gets it: the commands that wrote in a range, with their versions, in
 * one piece of memory. It comes from another thread, where a command is one of a million objects.
 */
import { ThemisError } from '../base/index.js';
import {
  commandHeaderBytes,
  commandOperations,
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
  readonly #parts: Uint8Array[] = [];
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
    if (changesIn(command, this.#filter).next().done === true) return;
    this.#parts.push(Uint8Array.from(command));
    this.#bytes += command.length;
    this.#commands.push({ version, end: this.#bytes });
  }

  /** Skips the entries up to this version, which are not commands of the store. */
  skipTo(version: number): void {
    this.#upTo = Math.max(version, this.#upTo);
  }

  build(position: number | null): ChangePage {
    const memory = new Uint8Array(this.#bytes);
    let at = 0;
    for (const part of this.#parts) {
      memory.set(part, at);
      at += part.length;
    }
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
