/** Bugs that `themis chaos` must find in a cluster of processes, each by a scenario of its own. */
import type { ChaosReport } from '../../src/tools/chaos/index.js';
import type { Edit, Plantation } from './run-planted.js';

export interface ChaosBug extends Edit {
  readonly name: string;
  /** The words after `themis chaos run`. */
  readonly words: string;
  /** One of these checks must fail. */
  readonly checks: readonly string[];
}

export const chaosBugs: readonly ChaosBug[] = [
  {
    name: 'chaos: a leader commits alone',
    file: 'src/protocols/consensus/leadership.js',
    find: 'reachedBy(quorumsOf(membership).phaseTwo,',
    replace: 'reachedBy(quorumsOf(membership).phaseTwo - 1,',
    words: 'leader-partitioned --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a client takes a write for done that the next leader lacks',
    file: 'src/cluster/router/session-writer.js',
    find: 'if (write.sequence !== 0 && write.sequence <= newest)',
    replace: 'if (write.sequence !== 0 && write.sequence <= newest + 1)',
    words: 'leader-isolated --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a split leaves the last writes behind',
    file: 'src/cluster/member/directory/slot-mover.js',
    find: 'await this.#copyRest(from, to, slots, { upTo, last });',
    replace: '',
    words: 'shard-split --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a compensation has no effect',
    file: 'src/protocols/saga/coordinator.js',
    find: `if (kind === 'undone' && before === undefined)`,
    replace: `if (kind === 'undone')`,
    words: 'leader-stop --workloads sagas',
    checks: ['sagas'],
  },
  {
    name: 'chaos: a holder counts on its lease for too long',
    file: 'src/protocols/leases/acquire.js',
    find: 'ttlMs * (1 - limits.leaseMarginPercent / 100)',
    replace: 'ttlMs * 10',
    words: 'lease-holder-stop --workloads leases',
    checks: ['leases'],
  },
  {
    name: 'chaos: a delete is acknowledged and never sent',
    file: 'src/api/level/store-level.js',
    find: 'store.delete(key)',
    replace: 'Promise.resolve()',
    words: 'no-faults --workloads registers',
    checks: ['registers'],
  },
  {
    name: 'chaos: a commit validates nothing that it read',
    file: 'src/protocols/transaction/common/recent-writes.js',
    find: 'isUnchanged(version, { keys, spans }) {',
    replace: 'isUnchanged(version, { keys, spans }) { return true;',
    words: 'delay --workloads lists --protocol two-phase',
    checks: ['lists'],
  },
  {
    name: 'chaos: a commit validates only the ranges that it read',
    file: 'src/protocols/transaction/common/recent-writes.js',
    find: '(this.#newest.get(name) ?? 0) > version',
    replace: 'false',
    words: 'delay --workloads bank --protocol two-phase',
    checks: ['bank'],
  },
  {
    name: 'chaos: a watch gets a change twice',
    file: 'src/store/contract/subscription.js',
    find: 'changes: [change]',
    replace: 'changes: [change, change]',
    words: 'no-faults --seconds 5 --workloads watch',
    checks: ['watch'],
  },
];

/** A seed does not repeat the timing of a run, so a bug gets several. */
const seeds = [1, 2, 3];

/** The violation that showed the bug, or why there was none. */
export async function findByChaos(
  plantation: Plantation,
  bug: ChaosBug,
): Promise<{ readonly isCaught: boolean; readonly text: string }> {
  let text = '';
  for (const seed of seeds) {
    const words = ['chaos', 'run', ...bug.words.split(' '), '--seed', `${seed}`, '--json'];
    const run = await plantation.runWith([bug], 'src/tools/cli/main.js', words);
    if (typeof run === 'string') return { isCaught: false, text: run };
    const { checks = [] }: Partial<ChaosReport> = JSON.parse(run.output);
    const failed = checks.filter(({ verdict }) => verdict === 'failed');
    const found = failed.find(({ name }) => bug.checks.includes(name));
    if (found !== undefined && run.failed) {
      return {
        isCaught: true,
        text: `seed ${seed}, ${found.name}: ${found.texts[0]?.split('\n')[0]}`,
      };
    }
    text = checks.length === 0 ? run.output : `failed checks: ${JSON.stringify(failed)}`;
  }
  return { isCaught: false, text };
}
