/**
 * A failure on one node costs only that node, and health names it. Checks a store whose faults are
 * all at one node: every group soon has a leader again, health blames no other node, and it reports
 * a node that lags.
 */
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type { Scheduler } from '../scheduler.ts';

export interface OneNodeAround {
  readonly scheduler: Scheduler;
  /** The store of the process that runs, or null. */
  readonly store: () => ClusterStore | null;
  /** Where all faults are. */
  readonly node: number;
  readonly fail: (error: Error) => void;
}

const lookMs = 100;
const silent = 'health is silent';
/** A fault of a node's folder may also hit this file; health reports that until the next open. */
const manifestLost = 'The file cluster was lost and was written again.';
/** A node that has lost its folder does not vote until it has caught up, which its faults delay. */
const replicasMissing = 'Not all replicas of';
/** How long something may last that ends by itself, as an election does. */
const passingMs = 3_000;
/** How long a node may lag before health says why: a snapshot that it refused comes again after 500. */
const silenceMs = 1_500;

export class OneNodeOracle {
  readonly #around: OneNodeAround;
  readonly #since = new Map<string, number>();
  #store: ClusterStore | null = null;

  constructor(around: OneNodeAround) {
    this.#around = around;
    this.#later();
  }

  #later(): void {
    this.#around.scheduler.after(lookMs, () => {
      this.#look();
      this.#later();
    });
  }

  #look(): void {
    const store = this.#around.store();
    if (store !== this.#store) this.#since.clear();
    this.#store = store;
    const wrong = store === null ? [] : this.#wrongWith(store);
    const { scheduler, fail } = this.#around;
    for (const what of this.#since.keys()) if (!wrong.includes(what)) this.#since.delete(what);
    for (const what of wrong) {
      const since = this.#since.get(what) ?? scheduler.nowMs;
      this.#since.set(what, since);
      const boundMs = what.startsWith(silent) ? silenceMs : passingMs;
      if (scheduler.nowMs - since > boundMs) fail(new Error(`one node: ${what}`));
    }
  }

  #wrongWith(store: ClusterStore): string[] {
    const { node } = this.#around;
    const wrong: string[] = [];
    const groups = store.cluster.groups();
    const { findings } = store.health();
    for (const { group, leader } of groups) {
      if (leader === null) wrong.push(`group ${group} has no leader`);
    }
    const namesNode = (finding: string) => finding.includes(`ode ${node}`);
    const isReplaced = groups.some(({ replicas }) => (replicas[node - 1]?.incarnation ?? 1) > 1);
    const mayLackReplicas = isReplaced && findings.some(namesNode);
    for (const finding of findings) {
      if (namesNode(finding) || finding === manifestLost) continue;
      if (mayLackReplicas && finding.startsWith(replicasMissing)) continue;
      wrong.push(`health says: ${finding}`);
    }
    for (const { group, replicas } of groups) {
      const { lag = 0, applied = 0 } = replicas[node - 1] ?? {};
      if (lag === 0 || findings.length > 0) continue;
      wrong.push(`${silent}, and the node stands at entry ${applied} of group ${group}`);
    }
    return wrong;
  }
}
