/** Answers the calls that only a shard of a cluster has: writes, pauses, commits, moves of slots. */

import { isThemisError, malformed, probe } from '../../../runtime/base/index.ts';
import { bodyOf } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type JoiningNode,
  type JoinRangesRequest,
  joinRanges,
  openRanges,
  type PausedShard,
  planReads,
  type RangesRequest,
  readShortRange,
  type ShardRead,
  type ShardService,
  type ShortRange,
  type WitnessAnswer,
} from '../../../store/contract/index.ts';
import type { Handlers, Resource } from '../../frames/index.ts';
import { handlersOf, serviceHandlers } from '../calls/binding.ts';
import * as codecs from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';
import type { ServedCalls, ServedShard } from '../server/served-calls.ts';

/** Room for the flags and the two lengths of an encoded entry. */
const entryHeadBytes = 8;

type ServiceAt = (shard: number) => ShardService;

export function shardHandlers(serviceAt: ServiceAt, calls: ServedCalls, caller: string): Handlers {
  return {
    ...serviceHandlers('shard', serviceAt),
    ...serviceHandlers('commits', (shard) => serviceAt(shard).commits),
    ...serviceHandlers('moves', (shard) => serviceAt(shard).moves),
    ...scanHandlers(serviceAt, calls),
    ...calls.trackedScans((shard, request) => serviceAt(shard).commits.track(request)),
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
  const scanShards = async (number: number, request: RangesRequest) => {
    checkShards(request);
    const reads = planReads(serviceAt, request);
    const whole = wholeRange(reads, request.count);
    if (whole !== null) {
      probe('range read without cursors');
      const roomBytes = whole.bytes + whole.entries.length * entryHeadBytes;
      const entries = calls.sendable(whole.entries);
      const page = bodyOf((body) => codecs.entries.write(body, entries), roomBytes);
      return { leaders: await whole.answer(), state: 'whole' as const, page };
    }
    const { leaders, cursor } = await openRanges(reads, calls.pins.memory);
    return { leaders, ...(await calls.firstPage(number, cursor, request, 'iterator')) };
  };
  return handlersOf({
    pause: async (shard, number, limitMs = limits.shardPauseMs) => {
      const paused = await serviceAt(shard).pause(limitMs);
      const close = calls.lend(paused.version, () => paused.close());
      calls.keep(number, new ServedPause(paused, close));
      return paused;
    },
    resume: (number) => resources.get(number, ServedPause).paused.resume(),
    scanShards: async (_, number, request) => {
      const witnessed = promisesAt(serviceAt, request.promisesOf);
      return { witnessed, ...(await scanShards(number, request)) };
    },
    witness: (shards) => promisesAt(serviceAt, shards),
  });
}

function promisesAt(serviceAt: ServiceAt, shards: readonly number[]): (WitnessAnswer | null)[] {
  if (shards.length > limits.shardsOfClusterMax) throw malformed('A call names too many shards.');
  return shards.map((shard) => promiseAt(serviceAt, shard));
}

function promiseAt(serviceAt: ServiceAt, shard: number): WitnessAnswer | null {
  try {
    return serviceAt(shard).promiseNow?.() ?? null;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_NOT_LEADER')) return null;
    throw error;
  }
}

/** The whole range, if it is short. The caller keeps it for seeks, so no entry may expire. */
function wholeRange(reads: readonly ShardRead[], count: number): ShortRange | null {
  // A stream reads the first entry of a range, and cannot tell whether it is the only one.
  if (count < 2) return null;
  const short = readShortRange(reads, Math.min(count, limits.shortRangeEntriesMax), true);
  return short?.entries.every(([, , expiresMs]) => expiresMs === undefined) ? short : null;
}

export function joinHandlers(
  serviceOf: ServiceAt,
  getStale: JoiningNode['getStale'],
  calls: ServedCalls,
): Handlers {
  const join = (request: JoinRangesRequest) => {
    checkShards(request.ranges);
    return joinRanges({ serviceOf, getStale, memory: calls.pins.memory }, request);
  };
  return handlersOf({
    joinShards: async (_, request) => {
      const witnessed = promisesAt(serviceOf, request.ranges.promisesOf);
      return { witnessed, ...(await join(request)) };
    },
  });
}

function checkShards({ shards }: RangesRequest): void {
  if (shards.length === 0 || new Set(shards.map(({ shard }) => shard)).size < shards.length) {
    throw malformed('A scan names each of its shards once.');
  }
}

/** A replica as all connections of its node read it. */
export interface ServedReplica extends ServedShard {
  readonly service: ShardService;
}

const newest = { kind: 'newest' } as const;
const settled = { kind: 'settled' } as const;

export function servedReplica(service: ShardService): ServedReplica {
  return {
    service,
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
