/**
 * Bugs of the consensus core that the simulator must find. Each is what somebody got wrong in a
 * real system, or would: `npm run test:planted` prints the seeds needed and the oracles.
 */
import type { SimulatedBug } from './find-by-seeds.ts';

/** The text to find, its replacement, and the file below src if it is not the bug's own. */
type Change = readonly [find: string, replace: string, file?: string];

/** `file`: compiled, below src. */
function bug(name: string, file: string, ...changes: Change[]): SimulatedBug {
  const edits = changes.map(([find, replace, other]) => {
    return { file: `src/${other ?? file}`, find, replace };
  });
  return { name, profile: 'swarm', edits };
}

const acceptor: readonly SimulatedBug[] = [
  bug('an accept below the promise replaces entries', 'protocols/consensus/acceptor.ts', [
    `if (ballot < state.promised) {`,
    `if (ballot < state.promised && message.type === 'prepare') {`,
  ]),
  bug(
    'an acceptor votes below its promise',
    'protocols/consensus/acceptor.ts',
    [
      `if (ballot < state.promised) {`,
      `if (ballot < state.promised && message.type === 'prepare') {`,
    ],
    [
      `if (this.#ballot !== state.promised) {
      this.#owesAnswer = false;
      return;
    }`,
      '',
    ],
    ['get #leaderNode(): number {', `get #leaderNode() {\n        return this.#ballot % 256;`],
  ),
  bug('a promise is sent before it is durable', 'protocols/consensus/acceptor.ts', [
    `state.sendWhenDurable(from.node, { group, ballot, type: 'promise'`,
    `state.send(from.node, { group, ballot, type: 'promise'`,
  ]),
  bug(
    'a repeated prepare is answered before the promise is durable',
    'protocols/consensus/acceptor.ts',
    [
      `if (message.type === 'prepare') {`,
      `if (message.type === 'prepare') {
            const send = ballot === state.promised ? 'send' : 'sendWhenDurable';`,
    ],
    [
      `state.sendWhenDurable(from.node, { group, ballot, type: 'promise'`,
      `state[send](from.node, { group, ballot, type: 'promise'`,
    ],
  ),
  bug('an entry is acknowledged before it is durable', 'protocols/consensus/acceptor.ts', [
    `const durableIndex = Math.min(this.#matched, state.durableIndex);`,
    `const durableIndex = this.#matched;`,
  ]),
  bug('an accept is taken without the entry before it', 'protocols/consensus/acceptor.ts', [
    'if (name === null || name.ballot !== ballot || name.chain !== chain) return false;',
    'if (name === null) return false;',
  ]),
  bug('a follower commits what it has not compared', 'protocols/consensus/acceptor.ts', [
    `state.commit(Math.min(message.commitIndex, this.#matched));`,
    `state.commit(Math.min(message.commitIndex, state.log.lastIndex));`,
  ]),
];

const leader: readonly SimulatedBug[] = [
  bug('an overtaken read of the disk is sent', 'protocols/consensus/leadership.ts', [
    `if (first !== progress.nextIndex || !progress.hasRoom)`,
    `if (false)`,
  ]),
  bug('a leader counts itself before its own sync', 'protocols/consensus/leadership.ts', [
    `return node === self.node ? durableIndex :`,
    `return node === self.node ? durableIndex + this.#state.log.lastIndex - durableIndex :`,
  ]),
  bug('a quorum has one member too few', 'protocols/consensus/leadership.ts', [
    `index = reachedBy(quorumOf(membership),`,
    `index = reachedBy(quorumOf(membership) - 1,`,
  ]),
  bug('a learner is counted', 'protocols/consensus/membership.ts', [
    `if (other.role === 'voter' && reached(other.node) >= candidate)`,
    `if (reached(other.node) >= candidate)`,
  ]),
  bug('what was not answered is never sent again', 'protocols/consensus/leadership.ts', [
    `if (!isLate || !view.hears(progress.name.node))`,
    `if (!isLate || progress.boot >= 0)`,
  ]),
];

const reads: readonly SimulatedBug[] = [
  bug('a leader serves reads without asking', 'protocols/consensus/leadership.ts', [
    `this.#reads.add(id, Math.max(commitIndex, this.#noopIndex));`,
    `if (this.isReady) {
       this.#state.effects.push({ type: 'readReady', id, index: commitIndex });
       return;
     }
     this.#reads.add(id, Math.max(commitIndex, this.#noopIndex));`,
  ]),
  bug(
    'a leader serves reads before its no-op is committed',
    'protocols/consensus/leadership.ts',
    [`return this.#state.commitIndex >= this.#noopIndex;`, `return true;`],
    [`Math.max(commitIndex, this.#noopIndex)`, `commitIndex`],
  ),
];

const elections: readonly SimulatedBug[] = [
  bug('one promise too few elects', 'protocols/consensus/log-choice.ts', [
    `if (known < quorum)`,
    `if (promises.size < quorum - 1)`,
  ]),
  bug('the longest log is the best', 'protocols/consensus/log-choice.ts', [
    `return (
    a.lastBallot > b.lastBallot || (a.lastBallot === b.lastBallot && a.lastIndex > b.lastIndex)
  );`,
    `return a.lastIndex > b.lastIndex;`,
  ]),
  bug('a candidate takes nothing over', 'protocols/consensus/phase-one.ts', [
    `if (this.#takenTo >= end.lastIndex)`,
    `if (this.#takenTo >= 0)`,
  ]),
  bug('a learner counts when a hole is given up', 'protocols/consensus/phase-one.ts', [
    `if (isNever && this.#isVoter(node))`,
    `if (isNever)`,
  ]),
  bug('two candidates share a ballot', 'protocols/consensus/ballot.ts', [
    `return ballotOf(epochOf(ballot) + 1, priority, node);`,
    `return ballotOf(epochOf(ballot) + 1, priority, node > 1 ? 2 : 1);`,
  ]),
];

const journal: readonly SimulatedBug[] = [
  bug('a promise is not journalled', 'protocols/consensus/group-state.ts', [
    `this.journal.append({ type: 'promise', promised: ballot }, this.effects);`,
    '',
  ]),
  bug('messages do not wait for the journal', 'protocols/consensus/group-journal.ts', [
    'if (this.#durable === this.#sequence) effects.push',
    'if (this.#durable <= this.#sequence) effects.push',
  ]),
  bug(
    'one answer of the log counts for all that was given to it',
    'protocols/consensus/group-journal.ts',
    [
      `if (sequence <= this.#durable) return;
    this.#durable = sequence;`,
      'if (sequence <= this.#durable) return; this.#durable = this.#sequence;',
    ],
  ),
  bug('entries that are under way count as durable', 'protocols/consensus/group-journal.ts', [
    `index = Math.min(index, firstIndex - 1);`,
    `index = Math.max(index, firstIndex - 1);`,
  ]),
  bug('replay keeps entries that were replaced', 'protocols/consensus/journal-replay.ts', [
    `this.#blocks.removeFrom(previous.index + 1);`,
    `if (previous.index < this.#blocks.lastIndex) return;`,
  ]),
  bug('entries are let go that are not committed', 'protocols/consensus/group-state.ts', [
    `this.log.evict(Math.min(this.#takenCommit, this.#commitIndex), this.#keptBytesMax);`,
    `this.log.evict(this.log.lastIndex, this.#keptBytesMax);`,
  ]),
];

const state: readonly SimulatedBug[] = [
  bug('a repeated command is applied again', 'protocols/consensus/session-table.ts', [
    `const isNew = clientSequence > session.sequence;`,
    `const isNew = clientSequence > session.sequence + 1;`,
  ]),
  bug('a snapshot comes without its sessions', 'protocols/consensus/session-table.ts', [
    'if (bytes.length > 0) table.#read(bytes, kernel);',
    'if (bytes.length < 0) table.#read(bytes, kernel);',
  ]),
  bug('entries of another log stay behind a snapshot', 'protocols/consensus/group-state.ts', [
    `const stays = base.index <= log.lastIndex && !log.excludes(base);`,
    `const stays = base.index <= log.lastIndex;`,
  ]),
];

/** Of the driver and of the log below it. */
const driver: readonly SimulatedBug[] = [
  bug('what the log writes stays in the cache', 'storage/wal/sync-mode.ts', [
    `...(isSyncedByFlag(mode) && { sync: mode }),`,
    '',
  ]),
  bug('time is what the wall clock says', 'cluster/replica/driver/node-driver.ts', [
    `this.#node.step(event, this.#options.clock.monotonicMs(), effects);`,
    `this.#node.step(event, this.#options.clock.wallMs(), effects);`,
  ]),
  bug(
    'the driver asks for entries that a snapshot has taken over',
    'cluster/replica/driver/node-driver.ts',
    [`driven.skipTo(event.index);`, ``],
  ),
];

/** They cost only memory or messages at first, so `checkInvariants` finds them before an oracle. */
const bookkeeping: readonly SimulatedBug[] = [
  bug('replaced entries still count against the budget', 'protocols/consensus/group-log.ts', [
    `this.#blocks.pop();
      this.#bytes -= block.bytes;`,
    `this.#blocks.pop();`,
  ]),
  bug('a message that waited is sent at every sync', 'protocols/consensus/group-journal.ts', [
    `if (sent > 0)`,
    `if (sent > 8)`,
  ]),
  bug('refused accepts stay in the window', 'protocols/consensus/follower-progress.ts', [
    `this.#inFlight = [];
    this.#inFlightBytes = 0;`,
    '',
  ]),
];

export const consensusBugs: readonly SimulatedBug[] = [
  ...acceptor,
  ...leader,
  ...reads,
  ...elections,
  ...journal,
  ...state,
  ...driver,
  ...bookkeeping,
];
