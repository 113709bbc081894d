/** Answers the calls that only a shard of a cluster has: writes, pauses, commits, moves of slots. */

import {
  localAttempts,
  TransactionRunner,
  type TransactionShards,
} from '../../protocols/transaction/index.js';
import { isThemisError, malformed, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Runtime } from '../../runtime/io/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import {
  type JoiningNode,
  joinRanges,
  openRanges,
  type PausedShard,
  type RangeRequest,
  type RangesRequest,
  type ShardService,
} from '../../store/contract/index.js';
import type { Handlers, Resource } from '../frames/index.js';
import { handlersOf, serviceHandlers } from './calls/binding.js';
import * as codecs from './calls/codecs.js';
import { methods } from './calls/table.js';
import type { ServedCalls, ServedShard } from './served-calls.js';

type ServiceAt = (shard: number) => ShardService;

export function shardHandlers(serviceAt: ServiceAt, calls: ServedCalls, caller: string): Handlers {
  return {
    ...serviceHandlers('shard', serviceAt),
    ...serviceHandlers('commits', (shard) => serviceAt(shard).commits),
    ...serviceHandlers('earlierCommits', (shard) => serviceAt(shard).commits),
    ...serviceHandlers('moves', (shard) => serviceAt(shard).moves),
    ...scanHandlers(serviceAt, calls),
    ...handlersOf({
      writeValuesInSession: (shard, client, sequence, after, operations) => {
        return serviceAt(shard).write({ client, sequence, after, operations });
      },
      clearUpTo: (shard, upTo, what) => serviceAt(shard).clear(upTo, what, caller),
    }),
    [methods.writeInSession.number]: (body) => {
      const service = serviceAt(body.varint());
      const [client, sequence, after] = [body.varint(), body.varint(), body.varint()];
      return service.write({ client, sequence, after, operations: codecs.operations.read(body) });
    },
  };
}

class ServedPause implements Resource {
  readonly paused: PausedShard;
  readonly close: () => void;

  constructor(paused: PausedShard, close: () => void) {
    this.paused = paused;
    this.close = close;
  }
}

/** A shard's part in a read of several: see paused-shards.ts and leader-round.ts of the router. */
function scanHandlers(serviceAt: ServiceAt, calls: ServedCalls): Handlers {
  const { resources } = calls;
  return handlersOf({
    pause: async (shard, number, limitMs = limits.shardPauseMs) => {
      const paused = await serviceAt(shard).pause(limitMs);
      const close = calls.lend(paused.version, () => paused.close());
      calls.keep(number, new ServedPause(paused, close));
      return paused;
    },
    resume: (number) => resources.get(number, ServedPause).paused.resume(),
    openRange: async (shard, number, request) => {
      const { cursor, ...leader } = await serviceAt(shard).openRange(request);
      return { ...leader, ...(await firstPage(calls, number, cursor, request)) };
    },
    openRanges: async (_, number, request) => {
      checkShards(request);
      const { cursor, ...opened } = await openRanges(serviceAt, request, calls.pins.memory);
      return { ...opened, ...(await firstPage(calls, number, cursor, request)) };
    },
  });
}

export function joinHandlers(
  serviceOf: ServiceAt,
  getStale: JoiningNode['getStale'],
  calls: ServedCalls,
): Handlers {
  return handlersOf({
    joinRanges: (_, request) => {
      checkShards(request.ranges);
      return joinRanges({ serviceOf, getStale, memory: calls.pins.memory }, request);
    },
  });
}

function checkShards({ led }: RangesRequest): void {
  if (led.length === 0 || new Set(led.map(({ shard }) => shard)).size < led.length) {
    throw malformed('A scan names each of its shards once.');
  }
}

/** Keeps the cursor under this number, unless its first page has all entries. */
async function firstPage(
  calls: ServedCalls,
  number: number,
  cursor: StoreCursor | null,
  { range, count }: Pick<RangeRequest, 'range' | 'count'>,
): Promise<codecs.FirstPage<Uint8Array>> {
  if (cursor === null) return { state: 'refused', page: new Uint8Array(0) };
  const served = calls.addCursor(number, cursor, range, calls.holder('iterator'));
  const { page, isWhole } = await served.first(count).catch((error: unknown) => {
    calls.resources.close(number);
    throw error;
  });
  if (isWhole) calls.resources.close(number);
  return { state: isWhole ? 'whole' : 'open', page };
}

/** A replica as all connections of its node read it. */
export interface ServedReplica extends ServedShard {
  readonly service: ShardService;
  readonly transactions: TransactionRunner;
}

const newest = { kind: 'newest' } as const;
const settled = { kind: 'settled' } as const;

export function servedReplica(
  service: ShardService,
  { timers, hold }: Pick<Runtime, 'timers' | 'hold'>,
): ServedReplica {
  const attempts = localAttempts(onlyShard(service));
  return {
    service,
    transactions: new TransactionRunner({ timers, hold, attempts }),
    get: async (key, at) => (await service.getMany([key], at))[0],
    getMany: (...read) => service.getMany(...read),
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
  };
}

/** The caller's router has checked that the transaction names keys of one shard only. */
function onlyShard(service: ShardService): TransactionShards {
  return {
    shardOf: () => 0,
    open: async () => {
      try {
        return service.transactionShard();
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
        // Another attempt here would fail, too: the caller must go to the next leader.
        throw new ThemisError('THEMIS_UNAVAILABLE', error.message, error, error.hints);
      }
    },
  };
}
