/** Keeps a short window of a protocol open in all nodes, at its breakpoint. */
import type { Breakpoint } from '../../../runtime/base/index.js';
import type { Stage } from './stage.js';

export class PausedWindow {
  readonly point: Breakpoint;
  readonly #stage: Stage;
  /** The hits of probes before the window. */
  readonly #earlierHits: number;

  /** From now on, nodes wait at the point. */
  constructor(stage: Stage, point: Breakpoint) {
    this.point = point;
    this.#stage = stage;
    this.#earlierHits = stage.site.hits.length;
    stage.site.setBreakpoint(point, true);
  }

  /** The node of each step that has waited at the point, in order. */
  get holders(): string[] {
    const prefix = `${this.point} at `;
    const hits = this.#stage.site.hits.slice(this.#earlierHits);
    return hits.filter((hit) => hit.startsWith(prefix)).map((hit) => hit.slice(prefix.length));
  }

  /** Resolves with the newest node at the point, other than `former`; null if none gets there. */
  async reached(former?: string): Promise<string | null> {
    const newest = () => this.holders.findLast((host) => host !== former) ?? null;
    await this.#stage.site.comesTrue(() => newest() !== null);
    return newest();
  }

  release(): void {
    this.#stage.site.setBreakpoint(this.point, false);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}
