/** Pauses of shards for a caller that takes a version of several: see router/paused-shards.ts. */

import { bodyOf } from '../../runtime/codec/index.js';
import { limits } from '../../runtime/config/index.js';
import type { PausedShard, ShardService } from '../../store/contract/index.js';
import type { Handlers, Resource } from '../frames/index.js';
import { methods } from './calls.js';
import type { ServedCalls } from './served-calls.js';

class ServedPause implements Resource {
  readonly paused: PausedShard;
  readonly close: () => void;

  constructor(paused: PausedShard, close: () => void) {
    this.paused = paused;
    this.close = close;
  }
}

export function pauseHandlers(
  serviceOf: (group: number) => ShardService,
  calls: ServedCalls,
): Handlers {
  return {
    [methods.pause]: async (body) => {
      const service = serviceOf(body.varint());
      const number = body.varint();
      // Callers of version 0.1 name no limit.
      const paused = await service.pause(body.left > 0 ? body.varint() : limits.shardPauseMs);
      const close = calls.lend(paused.version, () => paused.close());
      calls.keep(number, new ServedPause(paused, close));
      return bodyOf((answer) => {
        answer.varint(paused.version);
        answer.u8(paused.hasTransactions ? 1 : 0);
      });
    },
    [methods.resume]: (body) => calls.resources.get(body.varint(), ServedPause).paused.resume(),
  };
}
