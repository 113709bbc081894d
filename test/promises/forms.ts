/** The forms in which a program can have a store, and one store in each of them. */
import { setTimeout } from 'node:timers/promises';
import { connect, open, openMemory, type Themis, type ThemisOptions } from '../../src/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { moveLeader } from './internals.js';
import { shards } from './keys.js';
import { engine, Nodes } from './nodes.js';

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

/** How to open a store; it survives JSON, for child processes. */
export type Access =
  | { readonly kind: 'memory' }
  | { readonly kind: 'plain' | 'replicas' | 'shared'; readonly folder: string }
  | { readonly kind: 'connect'; readonly addresses: readonly string[] };

export function openBy(access: Access, options: ThemisOptions = {}): Promise<Themis> {
  if (access.kind === 'memory') return openMemory(options);
  if (access.kind === 'connect') return connect(access.addresses, { insecure: true, ...options });
  const layout = { plain: {}, replicas: { replicas: 3, shards }, shared: { shared: true } }[
    access.kind
  ];
  return open(access.folder, { ...engine, ...layout, ...options });
}

export class Site {
  readonly access: Access;
  /** Null for embedded forms. */
  readonly nodes: Nodes | null;
  db: Themis;
  /** In a shared folder, the handle that owns the store: no promise uses it. */
  #owner: Themis | null = null;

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
    return site;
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

/** Moves the leader of one group after the other, the metadata shard included, until stopped. */
export class LeaderChanges {
  /** Completed moves, by group. */
  readonly moves = Array.from({ length: shards + 1 }, () => 0);
  #isStopped = false;
  #movesLeft = Infinity;
  #pause = new AbortController();
  readonly #ended = this.#run();

  /** Starts the next move now, so that it overlaps even a short check. */
  hurry(): void {
    this.#pause.abort();
  }

  async limitedTo(moves: number, work: () => Promise<void>): Promise<void> {
    this.#movesLeft = moves;
    await work().finally(() => {
      this.#movesLeft = Infinity;
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.hurry();
    await this.#ended;
  }

  async #run(): Promise<void> {
    for (let group = 0; !this.#isStopped; group = (group + 1) % this.moves.length) {
      const startMs = performance.now();
      // A node that stops meanwhile rejects the move.
      const isMoved = this.#movesLeft-- > 0 && (await moveLeader(group).catch(() => false));
      if (isMoved) this.moves[group] = (this.moves[group] ?? 0) + 1;
      // The pause grows with the load of the machine, so that calls always make progress.
      const pauseMs = Math.min(2_000, 100 + 10 * (performance.now() - startMs));
      this.#pause = new AbortController();
      if (this.#isStopped) return;
      // `hurry` rejects the pause.
      await setTimeout(pauseMs, null, { signal: this.#pause.signal }).catch(() => null);
    }
  }
}
