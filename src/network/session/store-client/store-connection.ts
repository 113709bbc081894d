/**
 * A connection to the process that has a store open. Its transactions run here, like those of a
 * client of nodes (versioned-attempt.ts); served-leaders.ts answers their calls.
 */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import {
  type RemoteShards,
  TransactionRunner,
  versionedAttempts,
} from '../../../protocols/transaction/index.ts';
import { keepProcessAlive, nodeTimers } from '../../../runtime/io/index.ts';
import type { Caller } from '../../frames/index.ts';
import { closeResource, keepResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';
import { trackAt } from '../client/remote-cursor.ts';
import { RemoteReads } from '../client/remote-reads.ts';

/** Invariant: an attempt uses one connection, so no later owner validates its reads. */
export class StoreConnection extends RemoteReads {
  readonly transactions: TransactionRunner;

  /** `keyShards`: only for a store with replicas. */
  constructor(caller: Caller, keyShards?: KeyShards) {
    super(caller, 0);
    const attempts = {
      ...versionedAttempts(shardsBehind(caller, keyShards)),
      mayLockShards: true,
      ownerQueues: { take: (keys: readonly string[]) => takeLocalTurn(caller, keys) },
    };
    const runtime = { timers: nodeTimers(), keepAlive: keepProcessAlive };
    this.transactions = new TransactionRunner({ ...runtime, attempts });
  }
}

export async function takeLocalTurn(caller: Caller, keys: readonly string[]): Promise<() => void> {
  const number = caller.newResource();
  await caller.call(methods.holdLocalTurn, number, { keys, spans: [] });
  let isOpen = true;
  return () => {
    if (isOpen) closeResource(caller, number);
    isOpen = false;
  };
}

export function shardsBehind(caller: Caller, keyShards?: KeyShards): RemoteShards {
  return {
    shardOf: (key) => keyShards?.shardOf(key) ?? 0,
    shardsOf: (range) => keyShards?.shardsOf(range) ?? [0],
    track: async (shard, request) => trackAt(caller, shard, request),
    checkReads: async (shard, reads) => caller.call(methods.checkTracked, shard, reads),
    confirmReads: async (shard, reads) => caller.call(methods.confirmTracked, shard, reads),
    takeTurn: async (shard, keys) => {
      const number = caller.newResource();
      const ticket = await caller.call(methods.holdTurn, shard, number, keys);
      return ticket === null ? null : { ticket, leave: keepResource(caller, number) };
    },
    commit: async (transaction, sent) => {
      const { onVersion, parts, hasTurn = false } = transaction;
      const unnamed = { ...transaction, name: '' };
      const committed = caller.call(
        methods.commitAtOwner,
        hasTurn,
        onVersion !== undefined,
        unnamed,
      );
      if (parts.length === 1) sent?.();
      const version = await committed;
      onVersion?.(version);
    },
  };
}
