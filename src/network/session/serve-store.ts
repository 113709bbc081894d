/** Answers the calls of another process with the store that this one has open. */

import { ThemisError, Waiters } from '../../runtime/base/index.js';
import { jsonBody } from '../../runtime/codec/index.js';
import { checkEventQuery } from '../../runtime/events/index.js';
import { type FramePort, nodeTimers, packageVersion } from '../../runtime/io/index.js';
import { checkedQuestion } from '../../runtime/slo/index.js';
import type { RepairJob } from '../../storage/blob/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { Answerer, type Handlers, type Resource } from '../frames/index.js';
import { methods, readOperations, readRange, readRepair } from './calls.js';
import { greetCaller, removeCaller, restCaller } from './command-callers.js';
import { leaseHandlers } from './lease-calls.js';
import { ServedCalls } from './served-calls.js';
import { versionAt, wholeStoreAsShard } from './served-shard.js';
import { valueHandlers } from './served-values.js';
import type { QuestionName, StoreQuestions } from './store-questions.js';
import { answerUnfinished, unfinishedOf } from './unfinished-of.js';

const timers = nodeTimers();

/**
 * Serves a connection until its caller ends it, or is silent for too long. A connection outlives
 * its store, which would go on answering questions with its last state: `isOpen` ends that.
 */
export function serveStore(store: PublicStore, port: FramePort, isOpen = () => true): void {
  const shard = wholeStoreAsShard(store);
  const client = 'another process';
  const calls = new ServedCalls({ shardOf: () => shard, leases: () => store.leases, client });
  const handlers: Handlers = {
    ...calls.handlers,
    ...valueHandlers(store, calls),
    ...leaseHandlers(() => store.arbitration),
    ...storeHandlers(store, calls, port, isOpen),
  };
  new Answerer(port, {
    timers,
    serve: (method, body) => (handlers[method] ?? refuse(method))(body),
    ended: () => {
      calls.close();
      removeCaller(port);
    },
  });
}

function refuse(method: number): never {
  const advice = 'use the themis command of that version, or restart it with this one';
  const text = `the process that has the store runs Themis ${packageVersion()}, which has no call ${method}`;
  throw new ThemisError('THEMIS_MESSAGE_INVALID', `${text}; ${advice}`);
}

function storeHandlers(
  store: PublicStore,
  calls: ServedCalls,
  port: FramePort,
  isOpen: () => boolean,
): Handlers {
  const { resources } = calls;
  return {
    [methods.hold]: (body) => calls.hold(body, true),
    [methods.put]: (body) => store.put(body.blob(), body.rest()),
    [methods.delete]: (body) => store.delete(body.rest()),
    [methods.write]: (body) => store.write(readOperations(body)),
    [methods.clear]: (body) => {
      const limit = body.varint();
      const most = limit === 0 ? Number.POSITIVE_INFINITY : limit - 1;
      return calls.readAt(body, (at) => store.clear(readRange(body), most, versionAt(at)));
    },
    [methods.has]: async (body) => {
      const has = await calls.readAt(body, (at) => store.has(body.rest(), versionAt(at)));
      return has ? Uint8Array.of(1) : undefined;
    },
    [methods.repair]: async (body) => {
      const number = body.varint();
      const request = readRepair(body);
      const progress = resources.add(number, new RepairProgressFeed());
      return jsonBody(await store.blobs.repair(request, (job) => progress.set(job)));
    },
    [methods.nextProgress]: async (body) => {
      const job = await resources.get(body.varint(), RepairProgressFeed).next();
      return job === null ? undefined : jsonBody(job);
    },
    [methods.ask]: async (body) => {
      const { name, argument } = body.json() as { name: QuestionName; argument: never };
      if (!Object.hasOwn(questions, name)) refuse(methods.ask);
      if (!isOpen() && name !== 'greet' && name !== 'rest') {
        throw new ThemisError(
          'THEMIS_CLOSED',
          'The process that had the store open has closed it.',
        );
      }
      return jsonBody(await questions[name](store, argument, port));
    },
  };
}

const questions: {
  readonly [Name in QuestionName]: (
    store: PublicStore,
    argument: StoreQuestions[Name]['argument'],
    port: FramePort,
  ) => Promise<StoreQuestions[Name]['answer']>;
} = {
  greet: async ({ watches: { storeId } }, _, port) => {
    return { version: packageVersion(), process: process.pid, storeId, ...greetCaller(port) };
  },
  rest: (_, { ms }, port) => restCaller(port, ms),
  status: async (store) => store.status(),
  health: async (store) => store.health(),
  events: (store, query) => store.events(checkEventQuery(query)),
  metrics: (store) => store.metrics(),
  observe: (store, question) => store.observe(checkedQuestion(question)),
  takeSnapshot: async (store) => {
    await store.takeSnapshot();
    return null;
  },
  blobs: async ({ blobs: { inUse, devices } }) => ({ inUse, devices }),
  addDevice: ({ blobs }, { path, isSpare }) => blobs.addDevice(path, isSpare),
  replaceDevice: ({ blobs }, { device, path }) => blobs.replaceDevice(device, path),
  removeDevice: async ({ blobs }, { device }) => {
    await blobs.removeDevice(device);
    return null;
  },
  unfinished: answerUnfinished,
  resolveTransaction: (store, { id }) => unfinishedOf(store).resolve(id),
};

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
