/** Bugs that `themis chaos` must find in a cluster of processes, each by a scenario of its own. */

import type { ChaosReport } from '../../src/tools/chaos/index.ts';
import { repeatedCommand } from './command-bugs.ts';
import { forgottenSession } from './outcome-bugs.ts';
import type { Edit, Plantation } from './run-planted.ts';

export interface ChaosBug extends Edit {
  readonly name: string;
  /** The words after `themis chaos run`. */
  readonly words: string;
  /** One of these checks must fail. */
  readonly checks: readonly string[];
}

const durability: readonly ChaosBug[] = [
  {
    name: 'chaos: a read waits for a hung device',
    file: 'src/cluster/replica/values/stripe-gathering.ts',
    find: 'late.add(node);',
    replace: ';',
    words: 'disk-unreadable --workloads registers',
    checks: ['scenario'],
  },
  {
    name: 'chaos: each repeated join replaces its node again',
    file: 'src/cluster/member/directory/directory-leader.ts',
    find: 'node.joinId === joinId',
    replace: 'false',
    words: 'disk-slow-join --workloads registers',
    checks: ['scenario'],
  },
  {
    name: 'chaos: an increment replaces the expiry of its counter',
    file: 'src/store/writes/increment.ts',
    find: 'addsExpiry && storedExpiresMs === undefined',
    replace: 'addsExpiry',
    words: 'no-faults --workloads counters',
    checks: ['counters'],
  },
  {
    name: 'chaos: a leader commits alone',
    file: 'src/protocols/consensus/leadership.ts',
    find: 'index = reachedBy(quorumOf(membership),',
    replace: 'index = reachedBy(quorumOf(membership) - 1,',
    words: 'leader-partitioned --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a client takes a write for done that the next leader lacks',
    file: 'src/cluster/router/routes/session-writer.ts',
    find: 'if (write.sequence !== 0 && write.sequence <= newest)',
    replace: 'if (write.sequence !== 0 && write.sequence <= newest + 1)',
    words: 'leader-isolated --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a write whose answer was lost takes effect twice',
    ...forgottenSession,
    words: 'connection-resets --workloads overwrites',
    checks: ['overwrites'],
  },
  {
    name: 'chaos: an increment whose answer was lost counts twice',
    ...repeatedCommand,
    words: 'connection-resets --workloads counters',
    checks: ['counters'],
  },
  {
    name: 'chaos: meters: a commit whose answer was lost is refused for its own event',
    ...repeatedCommand,
    words: 'connection-resets --workloads meters',
    checks: ['meters'],
  },
  {
    name: 'chaos: a split leaves the last writes behind',
    file: 'src/cluster/member/directory/slot-mover.ts',
    find: 'await this.#copyRest(from, to, slots, { upTo, last });',
    replace: '',
    words: 'shard-split --workloads registers',
    checks: ['writes', 'registers'],
  },
  {
    name: 'chaos: a delete is acknowledged and never sent',
    file: 'src/api/level/store-calls.ts',
    find: 'store.delete(key)',
    replace: 'Promise.resolve()',
    words: 'no-faults',
    checks: ['registers'],
  },
  {
    name: 'chaos: the log of a node acknowledges writes that it has not synced',
    file: 'src/cluster/replica/open-cluster-node.ts',
    find: `options.syncMode === 'auto' ? 'direct'`,
    replace: `options.syncMode === 'auto' ? 'buffered'`,
    words: 'power-cut',
    checks: ['writes', 'scenario'],
  },
  {
    name: 'chaos: a follower answers before its sync',
    file: 'src/protocols/consensus/acceptor.ts',
    find: 'Math.min(this.#matched, state.durableIndex)',
    replace: 'this.#matched',
    words: 'power-cut',
    checks: ['writes', 'scenario'],
  },
];

const transactions: readonly ChaosBug[] = [
  {
    name: 'chaos: a silent witness counts as a vote',
    file: 'src/cluster/router/reads/witnessed-reads.ts',
    find: 'if (voter === undefined || answer === null)',
    replace: 'if (answer === null) return true; if (voter === undefined)',
    words: 'deposed-leader-read --workloads registers',
    checks: ['registers'],
  },
  {
    name: 'chaos: an increment passes the lock of a prepared transaction',
    file: 'src/protocols/transaction/common/key-locks.ts',
    find: 'get areHeld(): boolean {',
    replace: 'get areHeld() { return false;',
    words: 'delay --workloads counters --protocol two-phase',
    checks: ['counters'],
  },
  {
    name: 'chaos: a transaction whose answer was lost runs again',
    file: 'src/cluster/router/transactions/commit-outcome.ts',
    find: 'return outcome.failure;',
    replace: 'return outcome.failure ?? notWritten(error);',
    words: 'connection-resets --workloads counters',
    checks: ['counters'],
  },
  {
    name: 'chaos: a commit validates nothing that it read',
    file: 'src/protocols/transaction/common/recent-writes.ts',
    find: 'isUnchanged(version: number, { keys, spans }: Reads): boolean {',
    replace: 'isUnchanged(version, { keys, spans }) { return true;',
    words: 'delay --workloads lists --protocol two-phase',
    checks: ['lists'],
  },
  {
    name: 'chaos: a commit validates only the ranges that it read',
    file: 'src/protocols/transaction/common/recent-writes.ts',
    find: '(this.#newest.get(name) ?? 0) > version',
    replace: 'false',
    words: 'delay --workloads bank --protocol two-phase',
    checks: ['bank'],
  },
  {
    name: 'chaos: a compensation has no effect',
    file: 'src/protocols/saga/coordinator.ts',
    find: `if (kind === 'undone' && before === undefined)`,
    replace: `if (kind === 'undone')`,
    words: 'no-faults',
    checks: ['sagas'],
  },
  {
    name: 'chaos: a leader reads without confirming that it leads',
    file: 'src/cluster/replica/shard/open-replica.ts',
    find: 'driver.readIndex(group).then(resolve, reject);',
    replace: 'resolve(this.log.committedIndex);',
    words: 'deposed-leader-read',
    checks: ['registers'],
  },
  {
    name: 'chaos: a plain put ignores locks',
    file: 'src/store/core/commit/committer.ts',
    find: 'this.#parked.mustWait(operations, number?.client)',
    replace: 'false',
    words: 'no-faults',
    checks: ['commits'],
  },
  {
    name: 'chaos: a new leader aborts a prepared part, whatever was decided',
    file: 'src/protocols/transaction/participant/orphans.ts',
    find: `isCommitted: must(answers[at], 'each has an answer')`,
    replace: 'isCommitted: false',
    words: 'leader-kill-in-commit --protocol two-phase',
    checks: ['commits', 'sagas'],
  },
  {
    name: 'chaos: a new leader commits a transaction that one shard has not logged',
    file: 'src/protocols/transaction/participant/orphans.ts',
    find: 'isCommitted: !missing.has(transaction)',
    replace: 'isCommitted: true',
    words: 'sole-leader-kill-in-commit --workloads commits --seconds 5',
    checks: ['commits'],
  },
];

const leases: readonly ChaosBug[] = [
  {
    name: 'chaos: a holder counts on its lease for too long',
    file: 'src/protocols/leases/acquire.ts',
    find: 'ttlMs * (1 - limits.leaseMarginPercent / 100)',
    replace: 'ttlMs * 10',
    words: 'lease-holder-stop',
    checks: ['leases'],
  },
  {
    name: 'chaos: a lease is checked before a commit, and not by it',
    file: 'src/protocols/leases/fenced-write.ts',
    find: 'await attempt.get(fenceKeyOf(fence.name))',
    replace: 'fenceValueOf(fence.token)',
    words: 'lease-holder-stop --protocol two-phase',
    checks: ['leases'],
  },
  {
    name: 'chaos: a new leader takes the lease of the former one for expired',
    file: 'src/protocols/leases/lease-arbiter.ts',
    find: 'ageMs = nowMs - term.sinceMs;',
    replace: 'ageMs = nowMs;',
    words: 'lease-leader-kill',
    checks: ['leases', 'scenario'],
  },
  {
    name: 'chaos: a delete ignores its lease',
    file: 'src/api/level/conditional-writes.ts',
    find: 'this.write = write;',
    replace: `this.write = write.operations.some(({ type }) => type === 'put') ? write : { ...write, fences: [] };`,
    words: 'no-faults',
    checks: ['leases'],
  },
];

const watch: readonly ChaosBug[] = [
  {
    name: 'chaos: a watch gets a change twice',
    file: 'src/store/watch/subscription.ts',
    find: 'changes: [change]',
    replace: 'changes: [change, change]',
    words: 'no-faults',
    checks: ['watch'],
  },
  {
    name: 'chaos: a watch since a snapshot begins at its call',
    file: 'src/cluster/router/watch/routed-changes.ts',
    find: 'return this.#startAt(snapshot, listeners);',
    replace: ';',
    words: 'no-faults',
    checks: ['snapshots'],
  },
  {
    name: 'chaos: a watch gets no deletions',
    file: 'src/store/watch/change-page.ts',
    find: `yield { kind: 'delete', key };`,
    replace: '',
    words: 'no-faults',
    checks: ['snapshots', 'watch'],
  },
];

const expiry: readonly ChaosBug[] = [
  {
    name: 'chaos: a scan finds an expired value until it is deleted',
    file: 'src/storage/state/read/versioned-reader.ts',
    find: 'expiresMs !== 0 && this.#isOver(key, expiresMs, wallMs());',
    replace: 'false;',
    words: 'no-faults',
    checks: ['expiry'],
  },
  {
    name: 'chaos: a transaction reads an expired value',
    file: 'src/protocols/transaction/remote-reads.ts',
    find: 'if (expiresMs === 0)',
    replace: 'if (expiresMs <= wallMs)',
    words: 'no-faults',
    checks: ['expiry'],
  },
  {
    name: 'chaos: a commit overlooks the expiry of a value that it read',
    file: 'src/protocols/transaction/remote-validation.ts',
    find: 'expiresMs !== undefined && expiresMs <= shard.wallMs',
    replace: 'false',
    words: 'no-faults',
    checks: ['expiry'],
  },
  {
    name: 'chaos: an update drops the time of its value',
    file: 'src/api/database/transaction.ts',
    find: '{ ...options, expiresMs: kept }',
    replace: 'options',
    words: 'no-faults',
    checks: ['expiry'],
  },
];

const replicas: readonly ChaosBug[] = [
  {
    name: 'chaos: a follower skips long commands',
    file: 'src/cluster/replica/apply/shard-log.ts',
    find: 'const isCommand = kind === entryKinds.command;',
    replace: 'const isCommand = kind === entryKinds.command && payload.length < 65536;',
    words: 'no-faults',
    checks: ['replicas'],
  },
];

const shapes: readonly ChaosBug[] = [
  {
    name: 'chaos: a long TTL is cut to 31 bits',
    file: 'src/store/writes/time-to-live.ts',
    find: 'clock.wallMs() + ttlMs',
    replace: 'clock.wallMs() + Math.min(ttlMs, 2 ** 31)',
    words: 'no-faults',
    checks: ['keys'],
  },
  {
    name: 'chaos: a long batch loses its later expiries on the wire',
    file: 'src/network/session/calls/codecs.ts',
    find: "{ type: 'put', key, value, expiresMs }",
    replace: "{ type: 'put', key, value, expiresMs: all.length < 8 ? expiresMs : undefined }",
    words: 'no-faults',
    checks: ['keys'],
  },
];

const collections: readonly ChaosBug[] = [
  {
    name: 'chaos: a replaced record keeps its old index entries',
    file: 'src/modules/collection/writes.ts',
    find: 'if (isOwn)',
    replace: 'if (isOwn && index.unique)',
    words: 'no-faults',
    checks: ['collections'],
  },
  {
    name: 'chaos: a unique index overlooks the stored holder',
    file: 'src/modules/collection/writes.ts',
    find: 'const stored = holders.get(name);',
    replace: 'const stored = undefined;',
    words: 'no-faults',
    checks: ['collections'],
  },
  {
    name: 'chaos: an update of a record drops its expiry',
    file: 'src/modules/collection/record-calls.ts',
    find: '{ ...terms, expiresMs: tx[readExpiry](key) }',
    replace: 'terms',
    words: 'no-faults',
    checks: ['collections'],
  },
  {
    name: 'chaos: the build of an index drops the expiries',
    file: 'src/modules/collection/writes.ts',
    find: 'key: one.key, value, expiresMs }',
    replace: 'key: one.key, value }',
    words: 'no-faults',
    checks: ['collections'],
  },
];

const queue: readonly ChaosBug[] = [
  {
    name: 'chaos: a claim expires at once',
    file: 'src/modules/queue/job-table.ts',
    find: "['run', nowMs + policy.claimMs, serial, id]",
    replace: "['run', nowMs, serial, id]",
    words: 'no-faults',
    checks: ['queue'],
  },
  {
    name: 'chaos: a job that has failed once is dropped',
    file: 'src/modules/queue/job-table.ts',
    find: 'return write({ ...delayed,',
    replace: 'return write(old.priority > 0 ? undefined : { ...delayed,',
    words: 'no-faults',
    checks: ['queue'],
  },
  {
    name: 'chaos: an ended job leaves its data behind',
    file: 'src/modules/queue/job-store.ts',
    find: 'writes.push({ level: data, key: [id] });',
    replace: ';',
    words: 'no-faults',
    checks: ['queue'],
  },
];

const windows: readonly ChaosBug[] = [
  {
    name: 'chaos: a resumed split keeps the keys that were deleted meanwhile',
    file: 'src/cluster/member/directory/slot-mover.ts',
    find: 'for (const [key] of former.values())',
    replace: 'for (const [key] of [])',
    words: 'split-held',
    checks: ['keys'],
  },
  {
    name: 'chaos: a resumed split overlooks a changed expiry',
    file: 'src/cluster/member/directory/slot-mover.ts',
    find: 'blobA !== blobB || aMs !== bMs',
    replace: 'blobA !== blobB',
    words: 'split-held',
    checks: ['keys'],
  },
  {
    name: 'chaos: a split does not wait for open commits',
    file: 'src/cluster/replica/shard/shard-territory.ts',
    find: 'while (!this.#isQuiet)',
    replace: 'while (false)',
    words: 'split-in-commit',
    checks: ['commits', 'keys'],
  },
  {
    name: 'chaos: two of four voters are a quorum',
    file: 'src/protocols/consensus/membership.ts',
    find: 'Math.floor(voters / 2) + 1',
    replace: 'Math.ceil(voters / 2)',
    words: 'member-change-held',
    checks: ['keys', 'writes', 'registers', 'processes'],
  },
  {
    name: 'chaos: a learner counts for a commit',
    file: 'src/protocols/consensus/leadership.ts',
    find: 'index = reachedBy(quorumOf(membership), membership,',
    replace:
      "index = reachedBy(quorumOf(membership), { members: membership.members.map((one) => ({ ...one, role: 'voter' })) },",
    words: 'member-change-held',
    checks: ['keys', 'writes', 'registers', 'processes'],
  },
  {
    name: 'chaos: a new leader restores prepared parts without their locks',
    file: 'src/protocols/transaction/participant/participant.ts',
    find: 'locks.restore({ writes, reads })',
    replace: 'locks.restore({ writes: [], reads: { keys: [], spans: [] } })',
    words: 'commit-held --protocol two-phase',
    checks: ['commits', 'keys'],
  },
];

/** A commit leaves out a shard that the transaction only read, if the condition holds. */
function withoutReadShard(condition: string): Edit {
  const find = '!isEmpty && !written.has(number)';
  return {
    file: 'src/protocols/transaction/versioned-attempt.ts',
    find,
    replace: `${find} && !(${condition})`,
  };
}

const hasReadFence = `this.#readSets.get(number).keys.some((key) => key.includes('lease/f{'))`;

const readShards: readonly ChaosBug[] = [
  {
    name: 'chaos: a commit does not validate a shard that it only read',
    ...withoutReadShard('true'),
    words: 'no-faults',
    checks: ['skew'],
  },
  {
    name: 'chaos: a commit in one round does not validate a shard that it only read',
    file: 'src/cluster/router/transactions/one-round-commit.ts',
    find: 'unchangedCheck(shard, reads)();',
    replace: 'if (operations.length > 0) unchangedCheck(shard, reads)();',
    words: 'no-faults --workloads skew',
    checks: ['skew'],
  },
  ...['two-phase', 'three-phase'].map((protocol) => ({
    name: `chaos: ${protocol} commit leaves out the shard of a lease`,
    ...withoutReadShard(`protocol.name === '${protocol}' && ${hasReadFence}`),
    words: 'no-faults',
    checks: ['leases'],
  })),
  {
    name: 'chaos: percolator does not write the fence of a lease back',
    file: 'src/api/database/run-transaction.ts',
    find: 'operations.push(...(this.#latest?.writes.fences ?? []).map(fenceWrite));',
    replace: ';',
    words: 'no-faults',
    checks: ['leases'],
  },
];

const scans: readonly ChaosBug[] = [
  {
    name: 'chaos: a scan overlooks a delete that the tables still lack',
    file: 'src/storage/state/read/pending-overlay.ts',
    find: 'entries.delete(toStoredKey(key));',
    replace: '',
    words: 'no-faults',
    checks: ['scans'],
  },
  {
    name: 'chaos: a scan with a snapshot overlooks the writes that the state lacks',
    file: 'src/storage/state/apply/pending-order.ts',
    find: 'return selection.finish();',
    replace: 'return { ...selection.finish(), offsets: [] };',
    words: 'no-faults',
    checks: ['scans', 'overwrites'],
  },
];

const pages: readonly ChaosBug[] = [
  {
    name: 'chaos: the cursor of a page without a snapshot skips a record',
    file: 'src/modules/collection/queried-page.ts',
    find: 'this.last = this.#keyAtLimit;',
    replace: 'this.last = answer.key(entry);',
    words: 'no-faults',
    checks: ['pages'],
  },
  {
    name: 'chaos: a page joins an index entry with another version of its record',
    file: 'src/storage/state/read/joined-entries.ts',
    find: 'pointer[at] !== record[stampAt + at]',
    replace: 'false',
    words: 'no-faults',
    checks: ['pages'],
  },
];

/** By the page of the docs whose promise each one breaks. */
export const chaosBugs: readonly ChaosBug[] = [
  ...durability,
  ...transactions,
  ...leases,
  ...watch,
  ...expiry,
  ...replicas,
  ...shapes,
  ...collections,
  ...queue,
  ...windows,
  ...readShards,
  ...scans,
  ...pages,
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
    const run = await plantation.runWith([bug], 'src/tools/cli/main.ts', words);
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
