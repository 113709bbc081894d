/**
 * A leader's record of one member's log, and how much it may send (Ongaro, 3.5 and 10.2.1: probing
 * and pipelining). Each member has its own window, so a slow or failed one does not delay the
 * others.
 *
 *   probe      the match point is unknown: send one accept, and wait for its answer
 *   replicate  send accepts back to back, as far as the window allows
 *   snapshot   the member needs entries that neither memory nor disk has; the driver sends a copy
 *
 * Entries are sent again only after a refusal or a restart. A late answer may mean a slow link,
 * which every repetition would make slower.
 */

import { assert } from '../../runtime/base/index.ts';
import type { EntryName } from './entry-block.ts';
import type { MemberName } from './membership.ts';

export interface WindowLimits {
  /** Accepts with entries that may be in flight to one member, and their bytes. */
  readonly blocksMax: number;
  readonly bytesMax: number;
}

interface SentAccept {
  readonly lastIndex: number;
  readonly bytes: number;
}

const storedWindowPart = 1 / 4;

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * Invariants:
 * - `matchIndex` and `round` never fall.
 * - `nextIndex` is above `matchIndex` after every acknowledgement. Unlike in Raft, a refusal may
 *   take it lower, because a member can lose durable entries to damage.
 * - Entries are sent only while `hasRoom`.
 * - `#inFlight` ascends by index, and `#inFlightBytes` is the sum of its bytes.
 */
export class FollowerProgress {
  readonly name: MemberName;
  readonly #limits: WindowLimits;
  state: ProgressState = 'probe';
  /** The member's log is durable and matches the leader's up to here. */
  matchIndex = 0;
  /** The next entry to send. */
  nextIndex: number;
  /** The first `nextIndex`. For a new learner, the entry that added it is below this index. */
  readonly firstIndex: number;
  /** The last commit index sent to the member, and the highest that it has acknowledged. */
  sentCommit = 0;
  knownCommit = 0;
  commitSentAtMs = 0;
  /** When the oldest unanswered message was sent; Infinity for none. */
  waitingSinceMs = Number.POSITIVE_INFINITY;
  /** The newest read round (ReadIndex) that the member has answered. */
  round = 0;
  /** The read round of the last accept sent. */
  #sentRound = 0;
  /** The member's boot number as last seen, or 0. A restart may have lost messages in flight. */
  boot: number;
  /** Whether the driver is reading entries for this member from the disk. */
  isReading = false;
  /** The entries before and at the end of the last accept. Memory may no longer have them. */
  sentNames: readonly EntryName[] = [];
  /** In state `snapshot`: the lowest `nextIndex` that the leader's log may be able to serve. */
  #logFirstIndex = 0;
  /** Where the current probe began. A refusal that leads back here is a duplicate. */
  #probedFrom: number;
  /** Whether the current probe carries no entries: see `probeEmpty`. */
  #isEmptyProbe = false;
  /** Accepts with entries that are not acknowledged yet. */
  #inFlight: SentAccept[] = [];
  #inFlightBytes = 0;

  constructor(name: MemberName, nextIndex: number, boot: number, limits: WindowLimits) {
    this.name = name;
    this.nextIndex = nextIndex;
    this.firstIndex = nextIndex;
    this.#probedFrom = nextIndex;
    this.boot = boot;
    this.#limits = limits;
  }

  /** Whether the state and the window allow another accept with entries. */
  get hasRoom(): boolean {
    if (this.state === 'snapshot') return false;
    if (this.state === 'probe') return this.waitingSinceMs === Number.POSITIVE_INFINITY;
    return (
      this.#inFlight.length < this.#limits.blocksMax && this.#inFlightBytes < this.#limits.bytesMax
    );
  }

  /** A long catch-up gets a part of the window, so that it delays other groups' messages less. */
  get hasRoomForStored(): boolean {
    return this.hasRoom && this.#inFlightBytes < this.#limits.bytesMax * storedWindowPart;
  }

  /** The name of the entry before `nextIndex`, if the last accept had it. */
  get sentPrevious(): EntryName | null {
    return this.sentNames.find(({ index }) => index === this.nextIndex - 1) ?? null;
  }

  /** False during an empty probe. */
  get takesEntries(): boolean {
    return this.state !== 'probe' || !this.#isEmptyProbe;
  }

  /** Records a sent accept; `lastIndex` is nextIndex - 1 for one without entries. */
  recordSent(lastIndex: number, bytes: number, round: number, nowMs: number): void {
    assert(bytes === 0 || this.hasRoom, 'entries are sent within the window');
    this.#sentRound = round;
    if (this.waitingSinceMs === Number.POSITIVE_INFINITY) this.waitingSinceMs = nowMs;
    if (lastIndex < this.nextIndex) return;
    this.nextIndex = lastIndex + 1;
    this.#inFlight.push({ lastIndex, bytes });
    this.#inFlightBytes += bytes;
  }

  /** The member has acknowledged everything up to `durableIndex`. */
  accepted(durableIndex: number, round: number, nowMs: number): void {
    this.round = Math.max(this.round, round);
    this.matchIndex = Math.max(this.matchIndex, durableIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    const canReplicate = this.state !== 'snapshot' || this.nextIndex >= this.#logFirstIndex;
    if (canReplicate) this.state = 'replicate';
    let answered = 0;
    for (const { lastIndex, bytes } of this.#inFlight) {
      if (lastIndex > this.matchIndex) break;
      this.#inFlightBytes -= bytes;
      answered++;
    }
    if (answered > 0) this.#inFlight.splice(0, answered);
    assert(this.#inFlight.length > 0 || this.#inFlightBytes === 0, 'an empty window has no bytes');
    // The accept that asked for a round may be lost while the answer to an earlier one arrives.
    const isOpen = this.#inFlight.length > 0 || this.round < this.#sentRound;
    this.waitingSinceMs = isOpen ? nowMs : Number.POSITIVE_INFINITY;
  }

  /**
   * The member lacks the entry before an accept, so probe again after its committed prefix. That
   * prefix may have shrunk, because files can be damaged at any time. A duplicate refusal is
   * ignored. A member that waits for a snapshot leaves that state only if the log can serve it.
   */
  refused(nextIndex: number): void {
    const isWaiting = this.waitingSinceMs !== Number.POSITIVE_INFINITY;
    const needsSnapshot = this.state === 'snapshot' && nextIndex < this.#logFirstIndex;
    if (needsSnapshot) this.waitingSinceMs = Number.POSITIVE_INFINITY;
    else if (this.state !== 'probe' || !isWaiting || nextIndex !== this.#probedFrom) {
      this.probe(nextIndex);
    }
  }

  /** Enters the state `probe`, and forgets the accepts in flight, which may be lost. */
  probe(nextIndex = this.matchIndex + 1): void {
    this.state = 'probe';
    this.#isEmptyProbe = false;
    this.nextIndex = nextIndex;
    this.#probedFrom = nextIndex;
    this.waitingSinceMs = Number.POSITIVE_INFINITY;
    this.#inFlight = [];
    this.#inFlightBytes = 0;
  }

  /**
   * Probes without entries, since the last ones may still be in flight. On a slow link, a returning
   * member must also receive a message from each of its leaders before it starts elections.
   */
  probeEmpty(): void {
    this.probe(this.state === 'probe' ? this.#probedFrom : undefined);
    this.#isEmptyProbe = true;
  }

  /** The member restarted: messages in flight may be lost, and its commit index was not durable. */
  started(boot: number): void {
    if (this.boot !== 0) {
      this.knownCommit = 0;
      this.sentCommit = 0;
      if (this.state !== 'snapshot') this.probeEmpty();
    }
    this.boot = boot;
  }

  /** Enters the state `snapshot`: the leader's log has no entry before `firstIndex`. */
  awaitSnapshot(firstIndex: number): void {
    this.probe();
    this.state = 'snapshot';
    this.#logFirstIndex = firstIndex;
  }

  checkInvariants(): void {
    let before = 0;
    let sum = 0;
    for (const { lastIndex, bytes } of this.#inFlight) {
      assert(lastIndex > before && lastIndex < this.nextIndex, 'accepts in flight ascend');
      before = lastIndex;
      sum += bytes;
    }
    assert(sum === this.#inFlightBytes, 'the bytes in flight are counted');
    assert(this.#inFlight.length <= this.#limits.blocksMax, 'the window is bounded');
  }
}
