/** Answers the calls of another process with the store that this one has open. */

import { addSagaCounts } from '../../../protocols/saga/index.ts';
import { ThemisError, Waiters } from '../../../runtime/base/index.ts';
import { type FramePort, nodeTimers, packageVersion } from '../../../runtime/io/index.ts';
import { type CallTimer, unmeasured, untimed } from '../../../runtime/slo/index.ts';
import type { RepairJob } from '../../../storage/blob/index.ts';
import {
  BlobReference,
  isReserved,
  JoinedCopies,
  omittedValues,
} from '../../../storage/state/index.ts';
import type { PublicStore, ScanPoint, ShardCommand } from '../../../store/contract/index.ts';
import type { ChangeFeed } from '../../../store/watch/index.ts';
import {
  type CommandOutcome,
  checkKey,
  commandKind,
  StreamSource,
  type StreamTerms,
} from '../../../store/writes/index.ts';
import { Answerer, type Handlers, type Resource } from '../../frames/index.ts';
import { handlersOf } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';
import { removeCaller } from '../questions/command-callers.ts';
import { type QuestionName, questions, type SharedOwner } from '../questions/store-questions.ts';
import { ServedCalls, type ServedShard } from '../server/served-calls.ts';
import { ArrivingValue, ServedValue } from '../server/served-values.ts';
import { countedStore, type ServedStore } from './counted-store.ts';
import { leaderHandlers } from './served-leaders.ts';

const timers = nodeTimers();

/**
 * Serves a connection until its caller ends it, or is silent for too long. A connection may
 * outlive its store; once `isOpen` is false, calls fail instead of showing the last state.
 * Returns a function that ends the connection.
 */
export function serveStore(
  store: PublicStore,
  port: FramePort,
  isOpen = () => true,
  owner?: SharedOwner,
): () => void {
  // No handle of a shared folder has the store itself, so its calls are counted here.
  const served = owner === undefined ? store : countedStore(store);
  const shard = wholeStoreAsShard(served);
  const calls = new ServedCalls({
    shardOf: () => shard,
    arbiterOf: () => store.arbitration,
    pins: () => store.pins,
    whenSent: (answer) => answerer.whenSent(answer),
    client: 'another process',
    mayBackUp: true,
    gate: () => owner?.gate,
  });
  const checkOpen = (): void => {
    if (isOpen()) return;
    throw new ThemisError('THEMIS_CLOSED', 'The process that had the store open has closed it.');
  };
  const handlers: Handlers = {
    ...calls.handlers(),
    ...storeHandlers(served, calls),
    ...(store.servedLeaders && leaderHandlers(store.servedLeaders, calls)),
    ...valueHandlers(served, calls),
    ...handlersOf({
      commandAtOwner: (command) => runCommand(store, command, owner && store.calls),
      countSagas: (counts) => addSagaCounts(store.sagaMeter, counts),
      ask: ({ name, argument }) => {
        if (!Object.hasOwn(questions, name)) refuse(methods.ask.number);
        if (name !== 'greet' && name !== 'rest') checkOpen();
        return questions[name as QuestionName](store, argument as never, { port, owner });
      },
    }),
  };
  const answerer: Answerer = new Answerer(port, {
    timers,
    serve: (method, body) => {
      if (method !== methods.ask.number) checkOpen();
      return (handlers[method] ?? refuse(method))(body);
    },
    ended: () => {
      calls.close();
      removeCaller(port);
      owner?.attached.delete(port);
    },
  });
  return () => answerer.close(new ThemisError('THEMIS_CLOSED', 'The owner has closed the store.'));
}

function refuse(method: number): never {
  const advice = 'use the themis command of that version, or restart it with this one';
  const text = `the process that has the store runs Themis ${packageVersion()}, which has no call ${method}`;
  throw new ThemisError('THEMIS_MESSAGE_INVALID', `${text}; ${advice}`);
}

/** `calls` counts the command, unless its caller does. */
function runCommand(
  { commands }: PublicStore,
  { steps, wantsVersion }: ShardCommand,
  calls: CallTimer = unmeasured,
): Promise<CommandOutcome> {
  for (const { key } of steps) checkKey(key);
  const kind = commandKind(steps);
  const beganMs = calls.begin(kind);
  const sampled = beganMs === untimed ? undefined : steps.filter(({ key }) => !isReserved(key));
  return calls.end(kind, beganMs, commands.run({ plan: () => steps, wantsVersion }), sampled);
}

/** A whole store as one shard. Its reads are those of the only replica. */
function wholeStoreAsShard(store: ServedStore): ServedShard {
  return {
    get: (key, at) => store.get(key, versionAt(at)),
    getMany: (keys, at, keysOnly) => {
      if (keysOnly === true) return store.hasMany(keys, versionAt(at)).then(omittedValues);
      return store.getMany(keys, versionAt(at));
    },
    iterate: (range, at) => store.iterate(range, versionAt(at)),
    hold: async () => {
      store.watches.history?.retain();
      return store.acquireSnapshot();
    },
    release: (version) => store.releaseSnapshot(version),
    stat: (key) => store.stat(key),
    space: store.space,
    changes: (range) => {
      store.watches.keepReplacedValues?.();
      const marking = store.watches.history?.markWatched();
      return marking ? feedAfter(marking, store.changes(range)) : store.changes(range);
    },
  };
}

/** The version is from before the wait, so that a watch gets the writes that follow its call. */
async function feedAfter(marking: Promise<void>, opened: Promise<ChangeFeed>): Promise<ChangeFeed> {
  const feed = await opened;
  const { version } = feed;
  await marking;
  return {
    version,
    read: (place, range) => feed.read(place, range),
    areGone: (keys) => feed.areGone(keys),
    follow: () => feed.follow(),
  };
}

function versionAt(at: ScanPoint): number | undefined {
  return at.kind === 'held' ? at.version : undefined;
}

function storeHandlers(store: ServedStore, calls: ServedCalls): Handlers {
  const { resources } = calls;
  return {
    [methods.put.number]: (body) => store.put(body.blob(), body.rest()),
    ...handlersOf({
      delete: (key) => store.delete(key),
      write: (operations) => store.write(operations),
      clear: (limit, at, range) => calls.readAt(at, () => store.clear(range, limit, versionAt(at))),
      has: (at, key) => calls.readAt(at, () => store.has(key, versionAt(at))),
      join: async (query) => {
        const copies = new JoinedCopies();
        return (await store.query(query, copies)) ? copies.entries : null;
      },
      repair: (number, request) => {
        const progress = resources.add(number, new RepairProgressFeed());
        return store.blobs.repair(request, (job) => progress.set(job));
      },
      nextProgress: (number) => resources.get(number, RepairProgressFeed).next(),
    }),
  };
}

function valueHandlers(store: ServedStore, calls: ServedCalls): Handlers {
  const { resources } = calls;
  const write = (number: number, key: Uint8Array, terms: StreamTerms, owner?: string) => {
    const source = new StreamSource(resources.add(number, new ArrivingValue()), {}, owner);
    return store.putStream(key, source, terms).finally(() => resources.close(number));
  };
  return handlersOf({
    writeStream: write,
    writeValue: (number, expiresMs, key) => write(number, key, { expiresMs }),
    restoreValue: (number, expiresMs, owner, key) => write(number, key, { expiresMs }, owner),
    openValue: (number, at, range, key) => {
      return calls.readAt(at, async (_, held) => {
        const chunks = store.getStream(key, range, versionAt(at));
        const pin = calls.pins.grant(calls.holder('stream', held), () => chunks.return());
        resources.add(number, new ServedValue(chunks, pin));
        await calls.gate(held);
      });
    },
    openBlob: (number, manifest) => {
      const chunks = store.blobs.readStream(new BlobReference(Buffer.from(manifest)), {});
      resources.add(number, new ServedValue(chunks));
    },
  });
}

/** Progress of a repair. The repair continues when its caller is gone. */
class RepairProgressFeed implements Resource {
  #latest: RepairJob | null = null;
  #isClosed = false;
  readonly #changes = new Waiters();

  set(job: RepairJob): void {
    this.#latest = job;
    this.#changes.wake();
  }

  /** The next unreported state; null after `close`. */
  async next(): Promise<RepairJob | null> {
    while (this.#latest === null && !this.#isClosed) await this.#changes.wait();
    const job = this.#latest;
    this.#latest = null;
    return job;
  }

  close(): void {
    this.#isClosed = true;
    this.#changes.wake();
  }
}
