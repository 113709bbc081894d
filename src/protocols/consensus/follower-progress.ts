/**
 * A leader's record of one member's log, and how much it may send (Ongaro, 3.5 and 10.2.1: probing
 * and pipelining). Each member has its own window, so a slow or failed one does not delay the
 * others.
 *
 *   probe      the match point is unknown: one accept, then an answer
 *   replicate  accepts follow one another, as far as the window allows
 *   snapshot   it needs entries that the log has discarded; the driver streams a snapshot
 *
 * Entries are sent again only after a refusal or a restart. A late answer may mean a slow link,
 * which every repetition would make slower.
 */
import type { MemberName } from './membership.js';

export interface WindowLimits {
  /** Accepts with entries that may be in flight to one member, and their bytes. */
  readonly blocksMax: number;
  readonly bytesMax: number;
}

interface SentAccept {
  readonly lastIndex: number;
  readonly bytes: number;
}

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class FollowerProgress {
  readonly name: MemberName;
  readonly #limits: WindowLimits;
  state: ProgressState = 'probe';
  /** The member's log is durable and matches the leader's up to here. */
  matchIndex = 0;
  nextIndex: number;
  /** Where sending began. For a new learner, the entry that made it one lies before. */
  readonly firstIndex: number;
  /** The last commit index sent to it, and the last one that it acknowledged. */
  sentCommit = 0;
  knownCommit = 0;
  commitSentAtMs = 0;
  /** When the oldest unanswered message was sent; Infinity for none. */
  waitingSinceMs = Number.POSITIVE_INFINITY;
  /** The newest round that it answered, and the one that it was asked for last. */
  round = 0;
  #askedRound = 0;
  /** Its boot number as last seen; a restart may have lost messages in flight. */
  boot: number;
  #enoughFrom = 0;
  #probedFrom: number;
  #isAsked = false;
  #sent: SentAccept[] = [];
  #bytes = 0;

  constructor(name: MemberName, nextIndex: number, boot: number, limits: WindowLimits) {
    this.name = name;
    this.nextIndex = nextIndex;
    this.firstIndex = nextIndex;
    this.#probedFrom = nextIndex;
    this.boot = boot;
    this.#limits = limits;
  }

  get hasRoom(): boolean {
    if (this.state === 'snapshot') return false;
    if (this.state === 'probe') return this.waitingSinceMs === Number.POSITIVE_INFINITY;
    return this.#sent.length < this.#limits.blocksMax && this.#bytes < this.#limits.bytesMax;
  }

  /** False for the probe of `ask`. */
  get takesEntries(): boolean {
    return this.state !== 'probe' || !this.#isAsked;
  }

  /** Records a sent accept; `lastIndex` is nextIndex - 1 for one without entries. */
  sent(lastIndex: number, bytes: number, round: number, nowMs: number): void {
    this.#askedRound = round;
    if (this.waitingSinceMs === Number.POSITIVE_INFINITY) this.waitingSinceMs = nowMs;
    if (lastIndex < this.nextIndex) return;
    this.nextIndex = lastIndex + 1;
    this.#sent.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  /** The member has acknowledged everything up to `durableIndex`. */
  accepted(durableIndex: number, round: number, nowMs: number): void {
    this.round = Math.max(this.round, round);
    this.matchIndex = Math.max(this.matchIndex, durableIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    const isEnough = this.state !== 'snapshot' || this.nextIndex >= this.#enoughFrom;
    if (isEnough) this.state = 'replicate';
    let answered = 0;
    for (const { lastIndex, bytes } of this.#sent) {
      if (lastIndex > this.matchIndex) break;
      this.#bytes -= bytes;
      answered++;
    }
    if (answered > 0) this.#sent.splice(0, answered);
    // The accept that asked for a round may be lost while the answer to an earlier one arrives.
    const isOpen = this.#sent.length > 0 || this.round < this.#askedRound;
    this.waitingSinceMs = isOpen ? nowMs : Number.POSITIVE_INFINITY;
  }

  /**
   * The member lacks the entry before the accept: resume after its committed prefix, which may have
   * shrunk, because files can be damaged at any time. Repeated refusals of earlier accepts are
   * ignored. A member that has the entry before the log's first needs no snapshot.
   */
  refused(nextIndex: number): void {
    const isWaiting = this.waitingSinceMs !== Number.POSITIVE_INFINITY;
    const needsSnapshot = this.state === 'snapshot' && nextIndex < this.#enoughFrom;
    if (needsSnapshot) this.waitingSinceMs = Number.POSITIVE_INFINITY;
    else if (this.state !== 'probe' || !isWaiting || nextIndex !== this.#probedFrom) {
      this.probe(nextIndex);
    }
  }

  /** Messages in flight may be lost: searches for the match point again. */
  probe(nextIndex = this.matchIndex + 1): void {
    this.state = 'probe';
    this.#isAsked = false;
    this.nextIndex = nextIndex;
    this.#probedFrom = nextIndex;
    this.waitingSinceMs = Number.POSITIVE_INFINITY;
    this.#sent = [];
    this.#bytes = 0;
  }

  /**
   * Probes without entries: the last ones may still be on their way, and a member that was away
   * must learn of the leaders of all its groups before it stands, however slow its link is.
   */
  ask(): void {
    this.probe(this.state === 'probe' ? this.#probedFrom : undefined);
    this.#isAsked = true;
  }

  /** The member restarted: messages in flight may be lost, and its commit index was not durable. */
  started(boot: number): void {
    if (this.boot !== 0) {
      this.knownCommit = 0;
      this.sentCommit = 0;
      if (this.state !== 'snapshot') this.ask();
    }
    this.boot = boot;
  }

  /** It needs a snapshot, unless it turns out to have everything before `firstIndex`. */
  snapshot(firstIndex: number): void {
    this.probe();
    this.state = 'snapshot';
    this.#enoughFrom = firstIndex;
  }
}
