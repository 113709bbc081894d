/** Stores of numbers that every contestant keeps durably, changed by transactions. */

import { connect } from '../../src/api/client/index.ts';
import { open } from '../../src/api/database/index.ts';
import type { ProtocolName } from '../../src/protocols/transaction/index.ts';
import { ThemisError } from '../../src/runtime/base/index.ts';
import { loadPeer, type Peer, themisPeerOf } from '../kv/index.ts';

/** Where the records are. */
export type LedgerPlace =
  | {
      readonly kind: 'store';
      readonly folder: string;
      readonly shards: number;
      readonly replicas: number;
      readonly protocol: ProtocolName;
    }
  | {
      readonly kind: 'nodes';
      readonly addresses: readonly string[];
      /** The processes of the nodes: their processor time is part of the cost. */
      readonly servers: readonly number[];
      readonly protocol: ProtocolName;
    }
  | { readonly kind: 'peer'; readonly name: string; readonly folder: string };

const view = { keyEncoding: 'view', valueEncoding: 'view' } as const;

export async function openLedger(place: LedgerPlace): Promise<Peer> {
  if (place.kind === 'peer') {
    const loaded = await loadPeer(place.name);
    if (loaded.kind === 'skipped') throw new ThemisError('THEMIS_USAGE', loaded.reason);
    return loaded.module.open(place.folder, { durability: 'sync' });
  }
  const { protocol } = place;
  if (place.kind === 'nodes') {
    return themisPeerOf(await connect(place.addresses, { ...view, insecure: true }), { protocol });
  }
  const { shards, replicas } = place;
  // A store with one log is no cluster.
  const layout = shards === 1 && replicas === 1 ? {} : { shards, replicas };
  return themisPeerOf(await open(place.folder, { ...view, ...layout }), { protocol });
}
