/**
 * Reads that any of several peers can answer. A read has one deadline. Within it:
 *
 *   choose a peer whose breaker admits the call -> send -> answer
 *     no answer after the 95th percentile: send it to a second peer as well
 *     the peer answers no call at all: do so without budget, and choose other peers first
 *     a transient failure: wait with full jitter, and begin again with another peer
 *
 * Invariants:
 * - The promise settles by the deadline, and retries never outlast it.
 * - Retries and hedges together stay within the budget, except hedges that leave a silent peer.
 */
import {
  type ErrorCode,
  errorCodes,
  isThemisError,
  must,
  ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { maySucceed, pause, type TimerHandle } from '../../runtime/io/index.ts';
import { CallAttempt } from './attempt.ts';
import type { CallOutcome } from './breaker.ts';
import type { CallPolicy } from './call-policy.ts';
import type { Deadline } from './deadline.ts';
import { LatencyWindow } from './latency-window.ts';

/** A read that is slower than this quantile is also sent to a second peer. */
const hedgeShare = 0.95;
/** A peer counts as silent after this multiple of that quantile. */
const silenceFactor = 4;

/** The peers that can answer a call, and how one of them is chosen. */
export interface PeerChoice {
  /** A peer that is not among `avoided`, or null when there is none. */
  choose(avoided: ReadonlySet<string>): string | null;
  began(peer: string): void;
  /** Called once for each `began`. */
  ended(peer: string, tookMs: number, outcome: CallOutcome): void;
}

export interface PeerCall<T> {
  readonly deadline: Deadline;
  readonly peers: PeerChoice;
  readonly send: (attempt: CallAttempt) => Promise<T>;
}

interface Sent<T> {
  readonly peer: string;
  readonly answer: Promise<T>;
  /** Called when the answer is no longer needed. */
  abort(): void;
}

export class PeerCalls {
  readonly #policy: CallPolicy;
  readonly #readLatency = new LatencyWindow(hedgeShare, limits.firstHedgeMs);
  readonly #silent = new SilentPeers();
  readonly #keepAlive: () => () => void;
  #running = 0;
  #release: () => void = () => undefined;

  /** `keepAlive` keeps the process alive until the function that it returns is called. */
  constructor(policy: CallPolicy, keepAlive: () => () => void) {
    this.#policy = policy;
    this.#keepAlive = keepAlive;
  }

  /** Rejects with the last failure; with THEMIS_UNAVAILABLE when no peer may be asked. */
  async run<T>(call: PeerCall<T>): Promise<T> {
    if (this.#running === 0) this.#release = this.#keepAlive();
    this.#running++;
    try {
      return await this.#runAll(call);
    } finally {
      this.#running--;
      if (this.#running === 0) this.#release();
    }
  }

  async #runAll<T>(call: PeerCall<T>): Promise<T> {
    this.#policy.countCall();
    const tried = new Set<string>();
    for (let retry = 0; ; retry++) {
      try {
        return await this.#tryOnce(call, tried);
      } catch (error) {
        if (retry === limits.retriesMax || !isRepeatable(error)) {
          throw finalFailure(error);
        }
        const delayMs = Math.ceil(retryAfterMs(error) + this.#policy.peerPauseMs(retry));
        if (delayMs >= call.deadline.leftMs || !this.#policy.takeBudget()) {
          throw finalFailure(error);
        }
        await pause(this.#policy.timers, delayMs);
        this.#policy.metrics.retries.read.inc();
      }
    }
  }

  /**
   * Also sends the read to a second peer when the first one is unusually late; the first answer
   * wins. Rejects when everything that was sent has failed, with the last error.
   */
  #tryOnce<T>(call: PeerCall<T>, tried: Set<string>): Promise<T> {
    const first = this.#send(call, tried, true);
    if (first === null) {
      const message = 'No node takes calls now; check that the nodes run, then retry.';
      return Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', message));
    }
    const { timers, metrics } = this.#policy;
    const repeatMs = Math.ceil(this.#silenceMs);
    return new Promise<T>((resolve, reject) => {
      let second: Sent<T> | null = null;
      let underWay = 1;
      const won = (winner: 'first' | 'second', answer: T): void => {
        timer.cancel();
        if (underWay === 0) return;
        underWay = 0;
        resolve(answer);
        if (second === null) return;
        (winner === 'first' ? second : first).abort();
        metrics.hedges[winner === 'second' ? 'won' : 'lost'].inc();
      };
      const failed = (error: unknown): void => {
        timer.cancel();
        if (underWay === 0) return;
        underWay--;
        if (underWay > 0) return;
        reject(error);
        if (second !== null) metrics.hedges.lost.inc();
      };
      const hedge = (isRepeated: boolean): void => {
        second = this.#sendSecond(call, tried, first.peer, isRepeated);
        // There is no second peer yet, or no budget for it.
        if (second === null) {
          timer = timers.after(repeatMs, () => hedge(true));
          return;
        }
        underWay++;
        second.answer.then((answer) => won('second', answer), failed);
      };
      // Wait one more timer turn, for an answer that arrived while the event loop was busy.
      let timer: TimerHandle = timers.after(Math.ceil(this.#readLatency.percentileMs), () => {
        timer = timers.after(1, () => hedge(false));
      });
      first.answer.then((answer) => won('first', answer), failed);
    });
  }

  get #silenceMs(): number {
    const usualMs = silenceFactor * this.#readLatency.percentileMs;
    return Math.min(Math.max(usualMs, limits.leaderSilenceMs), limits.firstHedgeMs);
  }

  #silentPeers(): Set<string> {
    return this.#silent.since(this.#policy.clock.monotonicMs() - this.#silenceMs);
  }

  /** Hedges only to an untried peer that answers: a slow one does not need more work. */
  #sendSecond<T>(
    call: PeerCall<T>,
    tried: Set<string>,
    first: string,
    isRepeated: boolean,
  ): Sent<T> | null {
    const silent = this.#silentPeers();
    if (call.peers.choose(new Set([...tried, ...silent])) === null) return null;
    if (!silent.has(first) && (isRepeated || !this.#policy.takeBudget())) return null;
    return this.#send(call, tried, false);
  }

  /** Sends to an untried peer. If there is none, `mayRepeat` also allows a silent or tried peer. */
  #send<T>(call: PeerCall<T>, tried: Set<string>, mayRepeat: boolean): Sent<T> | null {
    const { peers } = call;
    const sendBy = (avoided: Set<string>, isLastResort: boolean): Sent<T> | null => {
      for (;;) {
        const peer = peers.choose(avoided);
        if (peer === null) return null;
        avoided.add(peer);
        const admission = this.#policy.breakers.admit(peer, isLastResort);
        if (admission === 'refused') continue;
        tried.add(peer);
        return this.#sendTo(call, peer, (outcome) => {
          this.#policy.breakers.settle(peer, admission, outcome);
        });
      }
    };
    const avoided = this.#silentPeers();
    for (const peer of tried) avoided.add(peer);
    const sent = sendBy(avoided, false);
    if (sent !== null || !mayRepeat) return sent;
    return sendBy(new Set(tried), false) ?? sendBy(new Set(), false) ?? sendBy(new Set(), true);
  }

  #sendTo<T>(call: PeerCall<T>, peer: string, settled: (outcome: CallOutcome) => void): Sent<T> {
    const { deadline, peers, send } = call;
    const beganMs = this.#policy.clock.monotonicMs();
    const attempt = new CallAttempt(peer, deadline);
    peers.began(peer);
    this.#silent.began(peer, beganMs);
    let lostMs: number | null = null;
    const end = (outcome: CallOutcome): void => {
      const nowMs = this.#policy.clock.monotonicMs();
      const tookMs = nowMs - beganMs;
      // Measure an overtaken read only until its hedge won, or a hung peer would delay all hedges.
      const isMeasured = outcome === 'success' || attempt.isAborted;
      if (isMeasured) this.#readLatency.observe((lostMs ?? nowMs) - beganMs);
      this.#silent.ended(peer, nowMs, outcome === 'success');
      settled(outcome);
      peers.ended(peer, tookMs, outcome);
    };
    const answer = attempt.run(this.#policy.timers, send).then(
      (value) => {
        end('success');
        return value;
      },
      (error: unknown) => {
        end(outcomeOf(error, attempt.isAborted, this.#policy.clock.monotonicMs() - beganMs));
        throw error;
      },
    );
    const abort = (): void => {
      lostMs = this.#policy.clock.monotonicMs();
      attempt.abort();
    };
    return { peer, answer, abort };
  }
}

interface Awaited {
  calls: number;
  /** Time of the peer's last answer, or of its oldest open call if that is later. */
  heardMs: number;
}

/** Peers that have open calls and answer none of them. */
class SilentPeers {
  readonly #awaited = new Map<string, Awaited>();

  began(peer: string, nowMs: number): void {
    const awaited = this.#awaited.get(peer);
    if (awaited === undefined) this.#awaited.set(peer, { calls: 1, heardMs: nowMs });
    else awaited.calls++;
  }

  ended(peer: string, nowMs: number, hasAnswered: boolean): void {
    const awaited = must(this.#awaited.get(peer), 'a call that ends has begun');
    if (hasAnswered) awaited.heardMs = nowMs;
    if (--awaited.calls === 0) this.#awaited.delete(peer);
  }

  /** Returns the peers that have been silent since `atMs` or longer. */
  since(atMs: number): Set<string> {
    const silent = new Set<string>();
    for (const [peer, { heardMs }] of this.#awaited) if (heardMs <= atMs) silent.add(peer);
    return silent;
  }
}

/** Redirects come from a healthy peer. Only a router can find the right one. */
const redirects: ReadonlySet<ErrorCode> = new Set(['THEMIS_NOT_LEADER', 'THEMIS_SLOT_MOVED']);

/** Decides whether the peer is at fault for a failed call. */
function outcomeOf(error: unknown, isAborted: boolean, tookMs: number): CallOutcome {
  if (isThemisError(error) && redirects.has(error.code)) return 'success';
  const status = isThemisError(error) ? errorCodes[error.code].status : 'UNKNOWN';
  // A short deadline that expires is no evidence against the peer.
  if (status === 'DEADLINE_EXCEEDED' && tookMs >= limits.breakerTimeoutMsMin) return 'failure';
  if (status === 'DEADLINE_EXCEEDED' || isAborted) return 'neutral';
  return status === 'UNAVAILABLE' || status === 'UNKNOWN' ? 'failure' : 'success';
}

/** A read may be retried whether or not the peer executed it. */
function isRepeatable(error: unknown): boolean {
  return isThemisError(error) && !redirects.has(error.code) && maySucceed(error);
}

/** The error for the caller when no retry is left. A read never has an unknown outcome. */
function finalFailure(error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) return error;
  return new ThemisError('THEMIS_UNAVAILABLE', error.message, error);
}

/** The delay that the peer requests before a retry, in milliseconds. */
function retryAfterMs(error: unknown): number {
  return isThemisError(error) ? (error.hints.retryAfterMs ?? 0) : 0;
}
