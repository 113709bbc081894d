/** Answers the calls of routers to the shards of this node. */

import { groupOf } from '../../protocols/metadata/index.js';
import {
  localAttempts,
  TransactionRunner,
  type TransactionShards,
} from '../../protocols/transaction/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { jsonBody } from '../../runtime/codec/index.js';
import { limits } from '../../runtime/config/index.js';
import { checkEventQuery, type EventLog, selectEvents } from '../../runtime/events/index.js';
import {
  type Clock,
  type FramePort,
  memoryFramePorts,
  nodeClock,
  packageVersion,
  type Runtime,
} from '../../runtime/io/index.js';
import type {
  NodeCoordinator,
  NodeReport,
  ServedFragments,
  ShardService,
  SnapshotLeases,
  ValueService,
} from '../../store/contract/index.js';
import { Answerer, type Handlers } from '../frames/index.js';
import type { CallPolicy } from '../resilience/index.js';
import { methods, readNames, readOperations } from './calls.js';
import { coordinatorHandlers } from './coordinator-calls.js';
import { fragmentHandlers } from './fragment-calls.js';
import { type NodeIdentity, nodeGreeting } from './node-identity.js';
import { NodeLoad } from './node-load.js';
import { type MeasuredEngine, observeHandlers } from './observe-calls.js';
import { rangeHandlers } from './range-calls.js';
import { commitHandlers } from './remote-commits.js';
import { ServedCalls } from './served-calls.js';
import { clusterValueHandlers } from './served-cluster-values.js';
import { pauseHandlers } from './served-pause.js';
import { relayHandlers } from './served-relay.js';
import type { ServedShard } from './served-shard.js';
import { chunkHandlers } from './served-values.js';
import { CallCheck, noGuard, type SessionGuard } from './session-guard.js';
import { shardHandlers } from './shard-calls.js';
import { answerSpace } from './space-calls.js';

export interface ServedNodeDeps extends Pick<Runtime, 'timers' | 'hold'> {
  /** The clock by which values expire. Default: that of this machine. */
  readonly clock?: Clock;
  /** Null before the node has joined a cluster. */
  readonly identity: () => NodeIdentity | null;
  /** The shard with this number; undefined when the node has none. */
  readonly serviceOf: (group: number) => ShardService | undefined;
  /** Throws THEMIS_UNAVAILABLE while the node does not take part. */
  readonly engine: () => ServedEngine;
  /** Throws like `engine`. */
  readonly coordinator: () => NodeCoordinator;
  readonly report: () => NodeReport;
  readonly events?: EventLog;
  /** Without it, no call is refused for overload. */
  readonly policy?: CallPolicy;
  /** A session with another node of the cluster. Throws THEMIS_UNAVAILABLE for a non-member. */
  readonly openPeer: (node: number) => FramePort;
}

export interface ServedEngine extends MeasuredEngine {
  readonly largeValues: { readonly values: ValueService; readonly fragments: ServedFragments };
  /** Leases of the callers' open resources. */
  readonly leases: SnapshotLeases;
  /** Takes a snapshot of every local state. */
  takeSnapshot(): Promise<void>;
}

interface Served {
  readonly service: ShardService;
  readonly shard: ServedShard;
  readonly transactions: TransactionRunner;
}

export class ServedNode {
  readonly #deps: ServedNodeDeps;
  readonly #shards = new Map<number, Served>();
  readonly #open = new Set<Answerer>();
  readonly #load: NodeLoad | undefined;

  constructor(deps: ServedNodeDeps) {
    const { policy, serviceOf } = deps;
    this.#deps = deps;
    this.#load = policy && new NodeLoad(policy, (shard) => serviceOf(shard) !== undefined);
  }

  /** Connections that are served. */
  get connections(): number {
    return this.#open.size;
  }

  /**
   * Serves a connection until it ends or is silent for too long. That of another node has `admit`,
   * which may refuse each call.
   */
  serve(port: FramePort, guard: SessionGuard, admit?: () => void): void {
    const check = new CallCheck(guard);
    const servedAt = (group: number): Served => {
      check.useShard(group);
      return this.#served(group);
    };
    const { engine, identity } = this.#deps;
    const shardOf = (group: number): ServedShard => servedAt(group).shard;
    const calls = new ServedCalls({
      shardOf,
      leases: () => engine().leases,
      client: guard.caller,
    });
    const handlers: Handlers = {
      ...calls.handlers,
      ...this.#handlersOf(servedAt, guard),
      ...pauseHandlers((group) => servedAt(group).service, calls),
      ...rangeHandlers((group) => servedAt(group).service, calls),
      ...coordinatorHandlers(this.#deps.coordinator, calls, (shard) => check.useShard(shard)),
      ...chunkHandlers(calls),
      ...observeHandlers(engine),
      ...clusterValueHandlers(() => engine().largeValues.values, calls),
      ...fragmentHandlers(() => engine().largeValues.fragments),
      ...relayHandlers((node) => this.#openRelayed(node), guard, calls),
    };
    const limited = admit === undefined ? this.#load?.forClient() : undefined;
    const answerer = new Answerer(port, {
      timers: this.#deps.timers,
      greeting: nodeGreeting(identity()),
      serve: (method, body) => {
        const handler = handlers[method] ?? refuse(method);
        admit?.();
        check.begin(method);
        return limited === undefined ? handler(body) : limited(method, body, handler);
      },
      ended: () => {
        this.#open.delete(answerer);
        calls.close();
      },
    });
    this.#open.add(answerer);
  }

  /**
   * Resolves when every call has its answer, or after `answersWaitMs`: watches wait indefinitely.
   */
  answered(): Promise<void> {
    const { timers } = this.#deps;
    return new Promise((resolve) => {
      let checks = 0;
      const timer = timers.every(limits.answersPollMs, () => {
        const isOpen = [...this.#open].some(({ openCalls }) => openCalls > 0);
        if (isOpen && ++checks * limits.answersPollMs < limits.answersWaitMs) return;
        timer.cancel();
        resolve();
      });
    });
  }

  /** Ends all connections with an error that sends callers to other nodes. */
  close(): void {
    const message = 'The node is stopping; repeat the call, at a new snapshot if it had one.';
    const error = new ThemisError('THEMIS_UNAVAILABLE', message);
    for (const { transactions } of this.#shards.values()) transactions.close();
    for (const answerer of [...this.#open]) answerer.close(error);
  }

  /** A balanced address may lead a client to the very node that it asks for a relay to. */
  #openRelayed(node: number): FramePort {
    const { identity, openPeer, timers } = this.#deps;
    if (node !== identity()?.node) return openPeer(node);
    const [near, far] = memoryFramePorts(timers);
    // The relay checks the client's rights.
    this.serve(far, noGuard);
    return near;
  }

  #handlersOf(servedAt: (group: number) => Served, guard: SessionGuard): Handlers {
    return {
      ...commitHandlers((group) => servedAt(group).service.commits),
      ...shardHandlers((group) => servedAt(group).service),
      [methods.report]: async () => jsonBody(this.#deps.report()),
      [methods.events]: async (body) => {
        const query = checkEventQuery({ ...(body.json() as object) });
        return jsonBody(selectEvents(this.#deps.events?.all ?? [], query));
      },
      [methods.wallClock]: async () => jsonBody((this.#deps.clock ?? nodeClock()).wallMs()),
      [methods.takeSnapshot]: async () => {
        try {
          await this.#deps.engine().takeSnapshot();
          guard.ended('takeSnapshot', null);
        } catch (error) {
          guard.ended('takeSnapshot', error);
          throw error;
        }
      },
      [methods.writeInSession]: (body) => {
        const { service } = servedAt(body.varint());
        const [client, sequence, after] = [body.varint(), body.varint(), body.varint()];
        return service.write({ client, sequence, after, operations: readOperations(body) });
      },
      [methods.writeValuesInSession]: (body) => {
        const { service } = servedAt(body.varint());
        const [client, sequence, after] = [body.varint(), body.varint(), body.varint()];
        const operations = readNames(body, readOperations(body));
        return service.write({ client, sequence, after, operations });
      },
      [methods.space]: (body) => {
        const { space } = servedAt(body.varint()).service;
        return answerSpace(space, body, () => guard.authorize('compact'));
      },
    };
  }

  #served(group: number): Served {
    const service = this.#deps.serviceOf(group);
    if (service === undefined) {
      const message = `This node has no replica of shard ${groupOf(group)}.`;
      throw new ThemisError('THEMIS_NOT_LEADER', message);
    }
    const known = this.#shards.get(group);
    if (known?.service === service) return known;
    const { timers, hold } = this.#deps;
    const attempts = localAttempts(onlyShard(service));
    const transactions = new TransactionRunner({ timers, hold, attempts });
    const served = { service, shard: servedShard(service, transactions), transactions };
    this.#shards.set(group, served);
    return served;
  }
}

/** The router has checked that the transaction names keys of one shard only. */
function onlyShard(service: ShardService): TransactionShards {
  return {
    shardOf: () => 0,
    shardOfRange: () => 0,
    open: async () => {
      try {
        return service.transactionShard();
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
        // Another attempt here would fail, too: the caller must go to the next leader.
        throw new ThemisError('THEMIS_UNAVAILABLE', error.message, error, error.hints);
      }
    },
    write: (_, leader, operations, check) => leader.writeChecked(operations, check),
  };
}

const newest = { kind: 'newest' } as const;
const settled = { kind: 'settled' } as const;

function servedShard(service: ShardService, transactions: TransactionRunner): ServedShard {
  return {
    get: async (key, at) => (await service.getMany([key], at))[0],
    getMany: (keys, at) => service.getMany(keys, at),
    iterate: (range, at) => service.iterate(range, at.kind === 'newest' ? settled : at),
    hold: async () => {
      const version = await service.hold();
      try {
        // Confirms leadership, so that the version has all writes acknowledged before.
        await service.getMany([], newest);
      } catch (error) {
        service.release(version);
        throw error;
      }
      return version;
    },
    release: (version) => service.release(version),
    stat: (key) => service.stat(key),
    get space() {
      return service.space;
    },
    changes: (range) => service.changes(range),
    transactions,
  };
}

function refuse(method: number): never {
  const text = `This node runs Themis ${packageVersion()}, which has no call ${method}`;
  throw new ThemisError('THEMIS_CALL_UNKNOWN', `${text}; upgrade it, or use an older client.`);
}
