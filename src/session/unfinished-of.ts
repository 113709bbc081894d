/** `db.transactions`: on a store with one shard nothing is ever left unfinished. */

import type { PublicStore } from '../shard/index.js';
import { type UnfinishedTransactions, unfinishedOver } from '../transaction/index.js';

const nothing = unfinishedOver(() => new Map());

export function unfinishedOf({ unfinished = nothing }: PublicStore): UnfinishedTransactions {
  return unfinished;
}

/** The same for a store that may still be opening. */
export function whenOpened(opened: () => Promise<PublicStore>): UnfinishedTransactions {
  const here = async (): Promise<UnfinishedTransactions> => unfinishedOf(await opened());
  return {
    list: async () => (await here()).list(),
    get: async (id) => (await here()).get(id),
    resolve: async (id) => (await here()).resolve(id),
  };
}
