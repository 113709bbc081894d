/**
 * Reads that any of several peers can answer. A read has one deadline. Within it:
 *
 *   choose a peer whose breaker admits the call -> send -> answer
 *     no answer after the 95th percentile: send it to a second peer as well
 *     a transient failure: wait with full jitter, and begin again with another peer
 *
 * Invariants:
 * - The promise settles by the deadline, and retries never outlast it.
 * - Retries and hedges together stay within the budget.
 */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { pause } from '../io/index.js';
import { CallAttempt } from './attempt.js';
import type { CallOutcome } from './breaker.js';
import { finalFailure, isRepeatable, outcomeOf, retryAfterMs } from './call-failure.js';
import type { CallPolicy } from './call-policy.js';
import type { Deadline } from './deadline.js';
import { hedge, type Sent } from './hedge.js';
import { LatencyWindow } from './latency-window.js';

/** A read that is slower than this quantile is also sent to a second peer. */
const hedgeShare = 0.95;

/** The peers that can answer a call, and how one of them is chosen. */
export interface PeerChoice {
  /** A peer that is not among `avoided`, or null when there is none. */
  choose(avoided: ReadonlySet<string>): string | null;
  began(peer: string): void;
  /** Follows each `began`. */
  ended(peer: string, tookMs: number, outcome: CallOutcome): void;
}

export interface PeerCall<T> {
  readonly deadline: Deadline;
  readonly peers: PeerChoice;
  readonly send: (attempt: CallAttempt) => Promise<T>;
}

export class PeerCalls {
  readonly #policy: CallPolicy;
  readonly #readLatency = new LatencyWindow(hedgeShare, limits.firstHedgeMs);
  readonly #hold: () => () => void;
  #running = 0;
  #release: () => void = () => undefined;

  /** `hold` keeps the process alive until the function that it returns is called. */
  constructor(policy: CallPolicy, hold: () => () => void) {
    this.#policy = policy;
    this.#hold = hold;
  }

  /** Rejects with the last failure; with THEMIS_UNAVAILABLE when no peer may be asked. */
  async run<T>(call: PeerCall<T>): Promise<T> {
    if (this.#running === 0) this.#release = this.#hold();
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

  #tryOnce<T>(call: PeerCall<T>, tried: Set<string>): Promise<T> {
    const first = this.#send(call, tried, true);
    if (first === null) {
      const message = 'No node takes calls now; check that the nodes run, then retry.';
      return Promise.reject(new ThemisError('THEMIS_UNAVAILABLE', message));
    }
    return hedge(this.#policy.timers, {
      first,
      delayMs: this.#readLatency.percentileMs,
      sendSecond: () => this.#sendSecond(call, tried),
      ended: (winner) => this.#policy.metrics.hedges[winner === 'second' ? 'won' : 'lost'].inc(),
    });
  }

  /** Hedges only to an untried peer: a slow one does not need more work. */
  #sendSecond<T>(call: PeerCall<T>, tried: Set<string>): Sent<T> | null {
    if (call.peers.choose(tried) === null || !this.#policy.takeBudget()) return null;
    return this.#send(call, tried, false);
  }

  /** Sends to an untried peer. If all were tried and `mayRepeat` is set, reuses one. */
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
    const sent = sendBy(new Set(tried), false);
    if (sent !== null || !mayRepeat) return sent;
    return sendBy(new Set(), false) ?? sendBy(new Set(), true);
  }

  #sendTo<T>(call: PeerCall<T>, peer: string, settled: (outcome: CallOutcome) => void): Sent<T> {
    const { deadline, peers, send } = call;
    const beganMs = this.#policy.clock.monotonicMs();
    const attempt = new CallAttempt(peer, deadline);
    peers.began(peer);
    const end = (outcome: CallOutcome): void => {
      const tookMs = this.#policy.clock.monotonicMs() - beganMs;
      // The time of a read that lost to its hedge is a lower bound of its latency.
      const isMeasured = outcome === 'success' || attempt.isAborted;
      if (isMeasured) this.#readLatency.observe(tookMs);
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
    return { answer, abort: () => attempt.abort() };
  }
}
