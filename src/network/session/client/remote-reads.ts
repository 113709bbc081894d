/** Reads and watches of one shard over one connection; group 0 is a whole store. */

import { harmless, type KeyRange, ThemisError } from '../../../runtime/base/index.ts';
import { type BodyReader, retainable } from '../../../runtime/codec/index.ts';
import type {
  KeyTotals,
  ReadPoint,
  StoreSpace,
  ValueLayout,
} from '../../../store/contract/index.ts';
import type { ChangeFeed, ChangeFollower } from '../../../store/watch/index.ts';
import type { Caller } from '../../frames/index.ts';
import { closeResource, keepResource } from '../calls/binding.ts';
import { point } from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';
import { RemoteCursor } from './remote-cursor.ts';

/** A version that the other end holds for one connection, until `release`. */
export interface ConnectionHold {
  readonly connection: RemoteReads;
  readonly at: Extract<ReadPoint, { kind: 'held' }>;
  readonly release: () => void;
}

export class RemoteReads {
  readonly caller: Caller;
  readonly #group: number;
  readonly space: StoreSpace;

  constructor(caller: Caller, group: number) {
    this.caller = caller;
    this.#group = group;
    this.space = remoteSpace(caller, group);
  }

  get(key: Uint8Array, at: ReadPoint): Promise<Buffer | undefined> {
    try {
      const body = this.caller.begin(methods.get.number);
      body.varint(this.#group);
      point.write(body, at);
      body.rest(key);
      return this.caller.read(valueIn);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async getMany(
    keys: readonly Uint8Array[],
    at: ReadPoint,
    keysOnly?: boolean,
  ): Promise<(Buffer | undefined)[]> {
    return this.caller.call(methods.getMany, this.#group, at, keys, keysOnly);
  }

  iterate(range: KeyRange, at: ReadPoint): RemoteCursor {
    const number = this.caller.newResource();
    const wallMs = at.kind === 'held' ? at.wallMs : undefined;
    const opened = this.caller.call(methods.openCursor, this.#group, number, at, range, wallMs);
    return new RemoteCursor(this.caller, number, opened);
  }

  async hold(isBackup = false): Promise<ConnectionHold> {
    const number = this.caller.newResource();
    const version = await this.caller.call(methods.hold, this.#group, number, isBackup);
    const release = keepResource(this.caller, number);
    return { connection: this, at: { kind: 'held', version }, release };
  }

  async stat(key: Uint8Array): Promise<ValueLayout | undefined> {
    return this.caller.call(methods.stat, this.#group, key);
  }

  async changes(range: KeyRange): Promise<ChangeFeed> {
    const caller = this.caller;
    const group = this.#group;
    return {
      version: await caller.call(methods.version, group, range),
      read: async (position, wanted) => caller.call(methods.changes, group, wanted, position),
      areGone: async (keys) => caller.call(methods.areGone, group, range, keys),
      follow: () => remoteFollower(caller, group, range),
    };
  }
}

function valueIn(answer: BodyReader | null): Buffer | undefined {
  return answer === null ? undefined : retainable(answer.rest());
}

export function noSyncReads(): never {
  const message = 'getSync() works where the store is open, not over a connection; use get().';
  throw new ThemisError('LEVEL_LOCKED', message);
}

function remoteSpace(caller: Caller, group: number): StoreSpace {
  const none = new Uint8Array(0);
  return {
    approximateSize: async (start, end) => {
      return (await caller.call(methods.space, group, { kind: 'size', start, end })) as number;
    },
    compact: async (start, end) => {
      await caller.call(methods.space, group, { kind: 'compact', start, end });
    },
    totals: async () => {
      const request = { kind: 'totals', start: none, end: none } as const;
      return (await caller.call(methods.space, group, request)) as KeyTotals;
    },
  };
}

/** The other end keeps the spans, and sends only the commands that write in one of them. */
function remoteFollower(caller: Caller, group: number, range: KeyRange): ChangeFollower {
  const number = caller.newResource();
  let isClosed = false;
  return {
    next: async (edit) => caller.call(methods.nextChanges, group, range, number, edit),
    wake: () => {
      if (caller.ended !== null) return;
      caller.call(methods.wakeChanges, number).catch(harmless('`next` fails, too'));
    },
    close: () => {
      if (!isClosed) closeResource(caller, number);
      isClosed = true;
    },
  };
}
