/**
 * The store of a database with the option `sublevel`: a view of a store in which every key and the
 * name of every lease has the sublevel's prefix (sublevel-keys.ts).
 *
 * The view lies below the API, so hooks, errors, collections, queues and sagas see short names and
 * need no code for it. It protects nothing: nodes confine a client by its certificate.
 *
 * Invariant: each view below names every member of its interface, so a new member does not compile
 * until it is translated. Reports, devices and snapshots are those of the whole store.
 */
import { isLeaseKey, type LeaseArbitration } from '../../protocols/leases/index.ts';
import type {
  Attempt,
  KeySpan,
  LeanWork,
  Reads,
  Transactions,
  TransactionWork,
} from '../../protocols/transaction/index.ts';
import { invalid, isThemisError, unpoolFields } from '../../runtime/base/index.ts';
import { far } from '../../storage/state/index.ts';
import type { BlobSource, PublicStore } from '../../store/contract/index.ts';
import type { StoreWatches } from '../../store/watch/index.ts';
import {
  type Commands,
  isKeyList,
  notFound,
  type StoreCommand,
  type WriteOrder,
} from '../../store/writes/index.ts';
import { SublevelKeys } from './sublevel-keys.ts';

/** Has every member of T, also the optional ones. */
type Complete<T> = { readonly [Name in keyof Required<T>]: T[Name] };

/** The type of a view. Its absent members are undefined. */
function view<T>(members: Complete<T>): T {
  return members as T;
}

const wholeStores = new WeakMap<PublicStore, PublicStore>();

/** The store below a view; any other store itself. */
export function wholeStore(store: PublicStore): PublicStore {
  return wholeStores.get(store) ?? store;
}

export function sublevelStore(store: PublicStore, sublevel: string): PublicStore {
  const keys = new SublevelKeys(sublevel);
  const { stored } = keys;
  const { space, router } = store;
  const getString = store.getString?.bind(store);
  const getEntry = store.getEntry?.bind(store);
  const own = view<PublicStore>({
    order: orderIn(keys, store.order),
    put: (key, value, hooks) => store.put(keys.written(key), value, hooks),
    delete: (key, hooks) => store.delete(keys.written(key), hooks),
    write: (operations, hooks) => store.write(keys.operations(operations), hooks),
    commands: commandsIn(keys, store.commands),
    putStream: (key, source, terms) => {
      const given = terms?.lease;
      const lease = given && { name: keys.prefix + given.name, token: given.token };
      return store.putStream(keys.written(key), source, { ...terms, lease });
    },
    clear: (range, ...others) => store.clear(keys.range(range), ...others),
    getSync: (key, snapshot) => store.getSync(stored(key), snapshot),
    get: (key, snapshot) => store.get(stored(key), snapshot),
    getString: getString && ((key) => getString(stored(key))),
    getEntry: getEntry && ((key) => getEntry(stored(key))),
    getMany: (all, snapshot) => store.getMany(all.map(stored), snapshot),
    getStream: (key, range, snapshot) =>
      namingOwnKey(key, store.getStream(stored(key), range, snapshot)),
    has: (key, snapshot) => store.has(stored(key), snapshot),
    hasMany: (all, snapshot) => store.hasMany(all.map(stored), snapshot),
    stat: (key) => store.stat(stored(key)),
    iterate: (range, snapshot) =>
      range.gte !== undefined && isLeaseKey(range.gte)
        ? keys.leaseCursor(store.iterate(range, snapshot))
        : keys.cursor(store.iterate(keys.range(range), snapshot)),
    query: (given, visitor) => store.query(keys.query(given), keys.visitor(visitor)),
    router: router && {
      shardOf: (key) => router.shardOf(stored(key)),
      getEach: (all) => router.getEach(all.map(stored)),
      writeFloor: (...floor) => router.writeFloor(...floor),
      drain: () => router.drain(),
    },
    watches: watchesIn(keys, store.watches),
    blobs: blobsIn(keys, store.blobs),
    space: {
      approximateSize: (start, end) => space.approximateSize(keys.bound(start), keys.bound(end)),
      compact: (start, end) => space.compact(keys.bound(start), keys.bound(end)),
      totals: () => space.totals(),
    },
    transactions: transactionsIn(keys, store.transactions),
    arbitration: arbitrationIn(keys, store.arbitration),
    ...keyless(store),

    // Backups, restores and archives use the whole store.
    servedLeaders: undefined,
    files: undefined,
    compareReplicas: undefined,
    changes: () => Promise.reject(invalid('The log belongs to the whole store; omit sublevel.')),
  });
  wholeStores.set(own, store);
  return own;
}

/** The members that take no key. */
function keyless(store: PublicStore) {
  return {
    whole: (reference) => store.whole(reference),
    acquireSnapshot: (use) => store.acquireSnapshot(use),
    releaseSnapshot: (snapshot) => store.releaseSnapshot(snapshot),
    takeSnapshot: () => store.takeSnapshot(),
    erase: () => store.erase(),
    pins: store.pins,
    expiryClock: store.expiryClock,
    unfinished: store.unfinished,
    sagaMeter: store.sagaMeter,
    status: () => store.status(),
    health: () => store.health(),
    events: (given) => store.events(given),
    metrics: () => store.metrics(),
    observe: (question) => store.observe(question),
    scrape: store.scrape?.bind(store),
    calls: store.calls,
    background: store.background,
    bounded: store.bounded?.bind(store),
    close: () => store.close(),
  } satisfies { [Name in keyof PublicStore]?: PublicStore[Name] | undefined };
}

async function* namingOwnKey(
  key: Uint8Array,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer, void, undefined> {
  try {
    yield* chunks;
  } catch (error) {
    throw isThemisError(error, 'THEMIS_KEY_NOT_FOUND') ? notFound(key) : error;
  }
}

function orderIn(keys: SublevelKeys, order: WriteOrder): WriteOrder {
  const { stored } = keys;
  return view<WriteOrder>({
    writeIf: (call, write) =>
      order.writeIf({ ...call, operations: keys.operations(call.operations) }, (ready) =>
        write(keys.unprefixed(ready)),
      ),
    joinable: (key) => order.joinable(stored(key)),
    reserve: (scope, bytes) =>
      order.reserve(isKeyList(scope) ? scope.map(stored) : keys.range(scope), bytes),
    isReserved: (all) => order.isReserved(all.map(stored)),
    isNext: (all) => order.isNext(all.map(stored)),
    whenVisible: (all) => order.whenVisible(all.map(stored)),
    commit: (operations, send) => order.commit(keys.operations(operations), send),
    progressed: order.progressed,
    retry: (error, run, wasRetried) => order.retry(error, run, wasRetried),
    drain: () => order.drain(),
    whenSent: () => order.whenSent(),
    // An archive uses these three on the whole store.
    pause: (covers, keepProcessAlive) => order.pause(covers, keepProcessAlive),
    throttle: null,
    beforeWrite: null,
  });
}

function commandsIn(keys: SublevelKeys, commands: Commands): Commands {
  const stored = (command: StoreCommand): StoreCommand => ({
    ...command,
    plan: (get) => keys.operations(command.plan((key, usual) => get(keys.stored(key), usual))),
  });
  return view<Commands>({
    atOnce: (command) => commands.atOnce(stored(command)),
    run: (command) => commands.run(stored(command)),
  });
}

function watchesIn(keys: SublevelKeys, watches: StoreWatches): StoreWatches {
  return {
    get storeId() {
      return watches.storeId;
    },
    get history() {
      return watches.history;
    },
    open: (range, since) => {
      const stream = watches.open(unpoolFields({ ...keys.range(range) }), since);
      return {
        get position() {
          return stream.position;
        },
        whenStarted: () => stream.whenStarted(),
        close: () => stream.close(),
        next: async () => {
          const commit = await stream.next();
          return commit && { ...commit, changes: keys.unprefixed(commit.changes) };
        },
      };
    },
  };
}

function blobsIn(keys: SublevelKeys, blobs: BlobSource): BlobSource {
  return view<BlobSource>({
    get inUse() {
      return blobs.inUse;
    },
    get devices() {
      return blobs.devices;
    },
    askDevices: blobs.askDevices?.bind(blobs),
    readStream: (reference, range) => blobs.readStream(reference, range),
    repair: (what, onChange) =>
      blobs.repair(what.kind === 'key' ? { ...what, key: keys.stored(what.key) } : what, onChange),
    addDevice: (path, isSpare) => blobs.addDevice(path, isSpare),
    replaceDevice: (device, path) => blobs.replaceDevice(device, path),
    removeDevice: (device) => blobs.removeDevice(device),
  });
}

function arbitrationIn(keys: SublevelKeys, arbitration: LeaseArbitration): LeaseArbitration {
  return view<LeaseArbitration>({
    ask: (request) => arbitration.ask({ ...request, name: keys.prefix + request.name }),
    statusOf: async (name) => {
      const status = await arbitration.statusOf(keys.prefix + name);
      return status && { ...status, name };
    },
  });
}

function transactionsIn(keys: SublevelKeys, transactions: Transactions): Transactions {
  const runLean = transactions.runLean?.bind(transactions);
  const workIn = <T>(work: TransactionWork<T>): TransactionWork<T> => ({
    ...work,
    run: (attempt) => work.run(attemptIn(keys, attempt)),
    commit: (attempt) => work.commit(attemptIn(keys, attempt)),
  });
  const leanIn = <T>(work: LeanWork<T>): LeanWork<T> => ({
    general: () => workIn(work.general()),
    call: (attempt, receiver) => work.call(attemptIn(keys, attempt), receiver),
    finish: (result) => work.finish(result),
    thrown: (error) => work.thrown(error),
    resolve: (result) => work.resolve(result),
    reject: (error) => work.reject(error),
  });
  return view<Transactions>({
    run: (work, budget) => transactions.run(workIn(work), budget),
    runLean: runLean && ((work, budget) => runLean(leanIn(work), budget)),
    close: () => transactions.close(),
  });
}

/** A lean attempt is upgraded in place, so its optional members are looked up at each call. */
function attemptIn(keys: SublevelKeys, attempt: Attempt): Attempt {
  const { stored } = keys;
  return view<Attempt>({
    get isOpen() {
      return attempt.isOpen;
    },
    get operations() {
      return keys.unprefixed(attempt.operations);
    },
    get: (key) => attempt.get(stored(key)),
    getMany: (all, keysOnly) => attempt.getMany(all.map(stored), keysOnly),
    getNear: (key) =>
      attempt.getNear === undefined ? far : attempt.getNear(stored(key), 'stable'),
    versionOf: (key) => attempt.versionOf(stored(key)),
    expiryOf: (key) => attempt.expiryOf(stored(key)),
    iterate: (range) => keys.cursor(attempt.iterate(keys.range(range))),
    query: (given, visitor) => attempt.query?.(keys.query(given), keys.visitor(visitor)) ?? false,
    write: (operations, bytes) => attempt.write(keys.operations(operations), bytes),
    withoutWrites: (read) => attempt.withoutWrites(read),
    runAgain: () => attempt.runAgain(),
    touched: () => {
      const byShard = Array.from(attempt.touched?.() ?? []);
      return new Map(byShard.map(([shard, reads]) => [shard, readsIn(keys.prefix, reads)]));
    },
    commit: (operations, onVersion) => attempt.commit(keys.operations(operations), onVersion),
  });
}

/** Leaves out the fences of leases, which lack the prefix. */
function readsIn(prefix: string, { keys, spans }: Reads): Reads {
  const isOwn = (name: string) => name.startsWith(prefix);
  const short = (name: string) => name.slice(prefix.length);
  const shortSpan = ({ low, high }: KeySpan): KeySpan => {
    return { low: short(low), high: high !== null && isOwn(high) ? short(high) : null };
  };
  return { keys: [...keys].filter(isOwn).map(short), spans: spans.map(shortSpan) };
}
