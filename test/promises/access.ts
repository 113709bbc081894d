/** How to open the store of a form. Child processes import this, so it loads nothing of `src`. */
import type * as themis from '../../src/index.ts';
import { shards } from './keys.ts';

/** It survives JSON, for child processes. */
export type Access =
  | { readonly kind: 'memory' }
  | {
      readonly kind: 'plain' | 'replicas' | 'shared';
      readonly folder: string;
      readonly sublevel?: string | undefined;
    }
  | {
      readonly kind: 'connect';
      readonly addresses: readonly string[];
      readonly sublevel?: string | undefined;
      readonly certificates?: string | undefined;
    };

/** Small enough to create quickly, large enough for the longest batch. */
export const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 } as const;
/** A busy host deposes no leader: the suite makes every change of leader itself. */
export const patient = { electionTimeoutMs: 4_000 } as const;

export function openWith(
  api: Pick<typeof themis, 'open' | 'openMemory' | 'connect'>,
  access: Access,
  options: themis.ThemisOptions = {},
): Promise<themis.Themis> {
  if (access.kind === 'memory') return api.openMemory(options);
  const { sublevel } = access;
  if (access.kind === 'connect') {
    const { certificates } = access;
    const security = certificates === undefined ? { insecure: true } : { certificates };
    return api.connect(access.addresses, { ...security, sublevel, ...options });
  }
  const replicas = { replicas: 3, shards, ...patient };
  const layout = { plain: {}, replicas, shared: { shared: true } }[access.kind];
  return api.open(access.folder, { ...engine, ...layout, sublevel, ...options });
}
