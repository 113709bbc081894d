/**
 * States in memory, for `openMemory`. Each is an immutable treap: a write replaces the root, so a
 * snapshot or an iterator only keeps the root of its time.
 */

import { type KeyRange, latin1, must, ThemisError } from '../../../runtime/base/index.ts';
import type { RandomStream } from '../../../runtime/io/index.ts';
import type {
  KeyCount,
  KeyValueBatch,
  KeyValueEntry,
  KeyValueIterator,
  KeyValueSnapshot,
  KeyValueStore,
  KeyValueStores,
} from './key-value-store.ts';

/** Ordered by `key`, and a heap by the random `rank`, which keeps the tree balanced. */
interface TreapNode {
  /** In latin1, where strings compare like their bytes. */
  readonly key: string;
  readonly value: Uint8Array;
  readonly rank: number;
  readonly left: Treap;
  readonly right: Treap;
}

type Treap = TreapNode | null;

/** Schedules the answer of a read, as a thread would. */
type DeferAnswer = (task: () => void) => void;

export function volatileStores(random: RandomStream, defer: DeferAnswer): KeyValueStores {
  const states = new Map<string, { root: Treap }>();
  return {
    open: async (path) => {
      const state = states.getOrInsert(path, { root: null });
      return new VolatileStore(state, random, defer);
    },
    exists: (path) => states.has(path),
    rename: (from, to) => {
      states.set(to, must(states.get(from), 'a state that is renamed exists'));
      states.delete(from);
    },
    remove: (path) => void states.delete(path),
  };
}

/** The last change of each key; null deletes it. */
class VolatileBatch implements KeyValueBatch {
  readonly changes = new Map<string, Uint8Array | null>();

  put(key: Uint8Array, value: Uint8Array): void {
    this.changes.set(latin1(key), new Uint8Array(value));
  }

  delete(key: Uint8Array): void {
    this.changes.set(latin1(key), null);
  }

  clear(): void {
    this.changes.clear();
  }
}

/** A handle. Invariant: every call after `close` throws THEMIS_CLOSED. */
class VolatileStore implements KeyValueStore {
  readonly #state: { root: Treap };
  readonly #random: RandomStream;
  readonly #defer: DeferAnswer;
  #isOpen = true;

  constructor(state: { root: Treap }, random: RandomStream, defer: DeferAnswer) {
    this.#state = state;
    this.#random = random;
    this.#defer = defer;
  }

  batch(): KeyValueBatch {
    checkOpen(this.#isOpen);
    return new VolatileBatch();
  }

  async write({ changes }: VolatileBatch): Promise<void> {
    checkOpen(this.#isOpen);
    for (const [key, value] of changes) this.#change(key, value);
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.#answer(this.getSync(key));
  }

  getSync(key: Uint8Array): Buffer | undefined {
    const wanted = latin1(key);
    let node = this.#root;
    while (node !== null && node.key !== wanted) node = wanted < node.key ? node.left : node.right;
    return node === null ? undefined : Buffer.from(node.value);
  }

  async getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return this.#answer(keys.map((key) => this.getSync(key)));
  }

  iterate(range: KeyRange): KeyValueIterator {
    return this.snapshot().iterate(range);
  }

  snapshot(): KeyValueSnapshot {
    const root = this.#root;
    const iterate = (range: KeyRange): KeyValueIterator => {
      const nodes = nodesIn(root, range);
      let isOpen = true;
      return {
        nextv: async (count) => {
          checkOpen(isOpen && this.#isOpen);
          return this.#answer(take(nodes, Math.max(count, 1)).map(entryOf));
        },
        close: async () => {
          isOpen = false;
        },
      };
    };
    return { iterate, close: async () => undefined };
  }

  async clear(range: KeyRange): Promise<void> {
    for (const { key } of nodesIn(this.#root, range)) this.#change(key, null);
  }

  async approximateBytes(from: Uint8Array, to: Uint8Array): Promise<number> {
    const nodes = [...nodesIn(this.#root, { gte: from, lt: to })];
    return nodes.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  }

  async compact(): Promise<void> {
    checkOpen(this.#isOpen);
  }

  async countKeys(range: KeyRange, most: number): Promise<KeyCount> {
    const nodes = take(nodesIn(this.#root, range), most);
    const last = nodes.at(-1);
    return { keys: nodes.length, last: last === undefined ? null : entryOf(last)[0] };
  }

  async close(): Promise<void> {
    this.#isOpen = false;
  }

  get #root(): Treap {
    checkOpen(this.#isOpen);
    return this.#state.root;
  }

  #answer<T>(result: T): Promise<T> {
    return new Promise((resolve) => this.#defer(() => resolve(result)));
  }

  #change(key: string, value: Uint8Array | null): void {
    const [below, above] = split(this.#root, key);
    const leaf = value && {
      key,
      value,
      rank: this.#random.below(2 ** 30),
      left: null,
      right: null,
    };
    this.#state.root = join(join(below, leaf), above);
  }
}

function checkOpen(isOpen: boolean): void {
  if (!isOpen) throw new ThemisError('THEMIS_CLOSED', 'The state is closed; open it again.');
}

function entryOf({ key, value }: TreapNode): KeyValueEntry {
  return [Buffer.from(key, 'latin1'), Buffer.from(value)];
}

function withChildren({ key, value, rank }: TreapNode, left: Treap, right: Treap): TreapNode {
  return { key, value, rank, left, right };
}

/** The nodes below and above a key. */
function split(node: Treap, key: string): [Treap, Treap] {
  if (node === null) return [null, null];
  if (node.key === key) return [node.left, node.right];
  const [below, above] = split(key < node.key ? node.left : node.right, key);
  return key < node.key
    ? [below, withChildren(node, above, node.right)]
    : [withChildren(node, node.left, below), above];
}

/** All keys of `below` precede those of `above`. */
function join(below: Treap, above: Treap): Treap {
  if (below === null || above === null) return below ?? above;
  return below.rank > above.rank
    ? withChildren(below, below.left, join(below.right, above))
    : withChildren(above, join(below, above.left), above.right);
}

/** Copies the bounds at once, because the caller may reuse their bytes. */
function nodesIn(root: Treap, range: KeyRange): Generator<TreapNode> {
  const [low, high] = [range.gte ?? range.gt, range.lte ?? range.lt].map((at) => at && latin1(at));
  const [hasLow, hasHigh] = [range.gte !== undefined, range.lte !== undefined];
  const fitsLow = (key: string) => low === undefined || key > low || (hasLow && key === low);
  const fitsHigh = (key: string) => high === undefined || key < high || (hasHigh && key === high);
  return range.reverse === true
    ? walk(root, ['right', 'left'], fitsHigh, fitsLow)
    : walk(root, ['left', 'right'], fitsLow, fitsHigh);
}

function* walk(
  root: Treap,
  [first, second]: ['left', 'right'] | ['right', 'left'],
  fitsStart: (key: string) => boolean,
  fitsEnd: (key: string) => boolean,
): Generator<TreapNode> {
  const ahead: TreapNode[] = [];
  for (let node = root; ;) {
    while (node !== null) {
      const fits = fitsStart(node.key);
      if (fits) ahead.push(node);
      node = node[fits ? first : second];
    }
    const next = ahead.pop();
    if (next === undefined || !fitsEnd(next.key)) return;
    yield next;
    node = next[second];
  }
}

/** Unlike a loop with `break`, it leaves the generator open. */
function take(nodes: Generator<TreapNode>, count: number): TreapNode[] {
  const taken: TreapNode[] = [];
  while (taken.length < count) {
    const { done, value } = nodes.next();
    if (done === true) break;
    taken.push(value);
  }
  return taken;
}
