/** The forms in which a program can have a store, and one store in each of them. */

import { connect, open, openMemory, type Themis, type ThemisOptions } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Access, openWith } from './access.ts';
import { stored } from './keys.ts';
import { checkNeighbours, ownSublevel, settleNeighbours } from './neighbours.ts';
import { Nodes } from './nodes.ts';

/** The columns of the table of differences in docs/reference/FORMS.md. */
export const kinds = ['plain', 'replicas', 'connect', 'shared'] as const;
export type Kind = (typeof kinds)[number];
export type Form = Kind | 'memory' | 'replicas, changing leaders' | 'connect, changing leaders';

export const replicated: readonly Form[] = ['replicas', 'replicas, changing leaders'];
export const connected: readonly Form[] = ['connect', 'connect, changing leaders'];
export const changing: readonly Form[] = [
  'replicas, changing leaders',
  'connect, changing leaders',
];
export const clustered: readonly Form[] = [...replicated, ...connected];
/** The steady forms with files, for promises that are about those. */
export const lasting: readonly Form[] = kinds;
export const steady: readonly Form[] = [...kinds, 'memory'];

export function openBy(access: Access, options?: ThemisOptions): Promise<Themis> {
  return openWith({ open, openMemory, connect }, access, options);
}

/** Opens a new store that is cheap to create. Through `connect`, that is only a new client. */
export function openNew(
  like: Access | 'plain',
  options?: ThemisOptions,
  folder = temporaryFolder(),
): Promise<Themis> {
  const access = like === 'plain' ? { kind: like } : like;
  if (access.kind === 'memory' || access.kind === 'connect') return openBy(access, options);
  const small = { segmentBytes: 2 ** 20, ...(access.kind === 'replicas' && { shards: 1 }) };
  return openBy({ kind: access.kind, folder }, { ...small, ...options });
}

export class Site {
  readonly access: Access;
  /** Null for embedded forms. */
  readonly nodes: Nodes | null;
  db: Themis;
  /** In a shared folder, the handle that owns the store: no promise uses it. */
  #owner: Themis | null = null;
  /** The whole store, if `access` is that of a sublevel. */
  #whole: Access | null = null;

  private constructor(access: Access, nodes: Nodes | null, db: Themis) {
    this.access = access;
    this.nodes = nodes;
    this.db = db;
  }

  static async start(form: Form): Promise<Site> {
    if (form === 'memory') return new Site({ kind: form }, null, await openMemory());
    const nodes = connected.includes(form) ? await Nodes.found(3) : null;
    const access: Access =
      nodes === null
        ? {
            kind: form === 'plain' || form === 'shared' ? form : 'replicas',
            folder: temporaryFolder(),
          }
        : { kind: 'connect', addresses: nodes.addresses };
    const owner = form === 'shared' ? await openBy(access) : null;
    const site = new Site(access, nodes, await openBy(access));
    site.#owner = owner;
    await nodes?.gatherLeaders(site.db);
    return site;
  }

  /** In a sublevel of a plain store, or of nodes that confine the client to it. */
  static async startInSublevel(form: 'plain' | 'connect'): Promise<Site> {
    stored.prefix = `!${ownSublevel}!`;
    const nodes = form === 'connect' ? await Nodes.found(3, ownSublevel) : null;
    const whole: Access = nodes?.accessOf('operator') ?? {
      kind: 'plain',
      folder: temporaryFolder(),
    };
    const operator = await openBy(whole);
    await settleNeighbours(operator).finally(() => operator.close());
    const access = nodes?.accessOf('application') ?? { ...whole, sublevel: ownSublevel };
    const site = new Site(access, nodes, await openBy(access));
    site.#whole = whole;
    await nodes?.gatherLeaders(site.db);
    return site;
  }

  /** Closes `db`. */
  async checkNeighbours(): Promise<void> {
    await this.db.close();
    const operator = await openBy(this.#whole ?? this.access);
    await checkNeighbours(operator).finally(() => operator.close());
  }

  /** Only one handle can have the store open. */
  get isExclusive(): boolean {
    return ['plain', 'memory', 'replicas'].includes(this.access.kind);
  }

  /** Closes the handle, and opens a new one as a restarted program would. */
  async reopen(meanwhile?: () => Promise<unknown>): Promise<Themis> {
    await this.db.close();
    try {
      await meanwhile?.();
    } finally {
      // Entries in memory belong to their handle.
      if (this.access.kind === 'memory') await this.db.open();
      else this.db = await openBy(this.access);
    }
    return this.db;
  }

  async close(): Promise<void> {
    await this.db.close();
    await this.#owner?.close();
    await this.nodes?.close();
  }
}
