/**
 * The applications of a node's clients. An application is a sublevel that a confined client may
 * write. The node's observer measures them, and sets `refused` from the cluster's verdict.
 */
import { limits } from '../../runtime/config/index.ts';

/** Invariant: at most `applicationsMax` are listed, which bounds reports and labels. */
export class Applications {
  /** By sublevel, the calls of its clients at this node. */
  readonly calls = new Map<string, number>();
  /** The sublevels whose puts are refused, because they hold too much of the disks. */
  refused: readonly string[] = [];

  /** Counts a call for the first of a client's sublevels, and lists the others. */
  called(sublevels: readonly string[]): void {
    for (const [at, sublevel] of sublevels.entries()) this.add(sublevel, at === 0 ? 1 : 0);
  }

  add(sublevel: string, calls = 0): void {
    const before = this.calls.get(sublevel);
    if (before === undefined && this.calls.size >= limits.applicationsMax) return;
    this.calls.set(sublevel, (before ?? 0) + calls);
  }
}
