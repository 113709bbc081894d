/** Counts the single calls that this node gave up, as a client counts its own. */

import type { Interceptor } from '../../network/rpc/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import { isGivenUp, type KindNumber, kinds } from '../../runtime/slo/index.js';

const kindsByMethod: ReadonlyMap<string, KindNumber> = new Map([
  ['ShardingService/Get', kinds.read],
  ['ShardingService/Put', kinds.write],
  ['ShardingService/Delete', kinds.write],
  ['ShardingService/Batch', kinds.write],
  ['ShardingService/Scan', kinds.scan],
  ['TransactionService/Read', kinds.read],
  ['TransactionService/Write', kinds.transaction],
  ['LeaseService/Write', kinds.transaction],
]);

/** `store` throws while the node does not take part; it measures nothing then. */
export function givenUpCalls(store: () => { gaveUp(kind: KindNumber): void }): Interceptor {
  return {
    end: ({ path }, _status, error) => {
      if (!isThemisError(error)) return;
      const kind = kindsByMethod.get(path.slice(path.lastIndexOf('.') + 1));
      if (kind === undefined || !isGivenUp(kind, error)) return;
      try {
        store().gaveUp(kind);
      } catch (refusal) {
        if (!isThemisError(refusal)) throw refusal;
      }
    },
  };
}
