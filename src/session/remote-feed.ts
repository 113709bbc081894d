/** The changes of a shard behind a connection. */
import { type BodyReader, type Caller, varintOrNull } from '../frames/index.js';
import type { ChangeFeed, ChangePage, ChangePlace } from '../shard/index.js';
import type { KeyRange } from '../state/index.js';
import { changePage, closeResource, methods, writeKeys, writeRange } from './calls.js';

interface RemoteFeedDeps {
  readonly caller: Caller;
  readonly group: number;
}

export class RemoteFeed implements ChangeFeed {
  /** The version when the feed was opened. */
  readonly version: number;
  readonly #deps: RemoteFeedDeps;
  readonly #range: KeyRange;

  private constructor(deps: RemoteFeedDeps, range: KeyRange, version: number) {
    this.#deps = deps;
    this.#range = range;
    this.version = version;
  }

  static async open(deps: RemoteFeedDeps, range: KeyRange): Promise<RemoteFeed> {
    const { caller, group } = deps;
    const body = caller.begin(methods.version);
    body.varint(group);
    writeRange(body, range);
    const version = await caller.read((answer) => answer?.varint() ?? 0);
    return new RemoteFeed(deps, range, version);
  }

  async read({ after, position }: ChangePlace, range: KeyRange): Promise<ChangePage> {
    const { caller, group } = this.#deps;
    const body = caller.begin(methods.changes);
    body.varint(group);
    writeRange(body, range);
    body.varint(after);
    varintOrNull.write(body, position);
    return caller.read((answer) => changePage.read(answer as BodyReader));
  }

  async areGone(keys: readonly Uint8Array[]): Promise<boolean[]> {
    const { caller, group } = this.#deps;
    const body = caller.begin(methods.areGone);
    body.varint(group);
    writeRange(body, this.#range);
    writeKeys(body, keys);
    return caller.read((answer) => Array.from(answer?.rest() ?? [], (byte) => byte === 1));
  }

  /** Calls the listener once: at the next commit, or when the call fails. */
  follow(listener: () => void): () => void {
    const { caller, group } = this.#deps;
    if (caller.ended !== null) {
      listener();
      return () => undefined;
    }
    const number = caller.newResource();
    const body = caller.begin(methods.follow);
    body.varint(group);
    body.varint(number);
    body.varint(this.version);
    writeRange(body, this.#range);
    let isOver = false;
    const over = (): void => {
      isOver = true;
      listener();
    };
    caller.read(() => undefined).then(over, over);
    return () => {
      if (!isOver) closeResource(caller, number);
    };
  }

  /** The pending `follow` call already keeps the process alive. */
  hold(): () => void {
    return () => undefined;
  }
}
