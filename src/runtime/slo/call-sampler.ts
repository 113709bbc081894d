/**
 * Looks closer at the calls that CallMeter times: counts their keys and clients, and logs those
 * that miss the 99th percentile of their objective. All other calls cost nothing here.
 *
 * A call carries no trace through the engine. Its phases are estimated from the time that the log,
 * the replication and the event loop took while it ran.
 */
import { beginningOf, bufferOf, codeOf, isBytes, printableText } from '../base/index.ts';
import { limits, type Objectives } from '../config/index.ts';
import type { Clock } from '../io/index.ts';
import type { HistogramTotals } from '../telemetry/index.ts';
import { Busiest, type CallRates } from './busiest.ts';
import type { LoopWatch } from './loop-watch.ts';
import { type CallKind, callKinds, type KindNumber } from './tally.ts';

/** A key, or the keys or operations of a call. They are read only when the call begins. */
export type SampledKeys =
  string | Uint8Array | readonly (Uint8Array | { readonly key: Uint8Array })[];

export interface CallSubject {
  readonly keys?: SampledKeys | undefined;
  readonly shard?: number | undefined;
  readonly client?: string | null | undefined;
}

/** Estimates that add up to the duration of a call. */
export interface CallPhases {
  /** Syncs of this process's log. */
  readonly diskMs: number;
  /** The further wait for a majority of the replicas: their disks, and the network. */
  readonly replicasMs: number;
  /** The event loop was blocked, or worked on this call. */
  readonly loopMs: number;
  /** Locks, queues, reads from disk, the confirmation of a leader, a transaction's callback. */
  readonly otherMs: number;
}

export interface SlowCall {
  /** Its end, in milliseconds since 1970. */
  readonly atMs: number;
  /** 0 for an embedded store. */
  readonly node: number;
  readonly kind: CallKind;
  readonly tookMs: number;
  readonly phases: CallPhases;
  /** One of its keys as printable text, or the lower bound of a scan; null if unknown. */
  readonly key: string | null;
  /** Null in an embedded store, and for a commit. */
  readonly shard: number | null;
  /** The name in its certificate, and its address; null for a call of the process itself. */
  readonly client: string | null;
  /** The code of its error; null if it succeeded. */
  readonly code: string | null;
}

/** The samples of one process. It crosses connections. */
export interface SampledCalls {
  readonly slow: readonly SlowCall[];
  readonly keys: readonly (readonly [string, CallRates])[];
  /** The empty name is the process itself. */
  readonly clients: readonly (readonly [string, CallRates])[];
}

/** Histograms in seconds. */
export interface StoreWaits {
  readonly syncs?: (() => HistogramTotals) | undefined;
  /** From a leader's append to the commit; absent without replicas. */
  readonly rounds?: (() => HistogramTotals) | undefined;
}

export interface CallSamplerDeps extends StoreWaits {
  readonly node: number;
  readonly clock: Clock;
  readonly objectives: Objectives;
  /** Null in simulations. */
  readonly loop: LoopWatch | null;
}

interface WaitMarks {
  readonly atMs: number;
  readonly syncs: HistogramTotals;
  readonly rounds: HistogramTotals;
}

interface BegunCall extends Omit<CallSubject, 'keys'> {
  readonly kind: CallKind;
  readonly beganMs: number;
  /** See `nameOf`. */
  readonly key: string | null;
}

const nothing: HistogramTotals = { count: 0, sum: 0 };
/** Calls that begin within this time share one reading of the histograms. */
const marksMs = 2;

/** Invariant: the log is ordered by time, and bounded in all and for each span of time. */
export class CallSampler {
  readonly #deps: CallSamplerDeps;
  readonly #keys: Busiest;
  readonly #clients: Busiest;
  readonly #slowMs: Readonly<Record<CallKind, number>>;
  readonly #slow: { readonly span: number; readonly call: SlowCall }[] = [];
  #marks: WaitMarks | null = null;
  /** Rotates over the keys of batches. */
  #turn = 0;

  constructor(deps: CallSamplerDeps) {
    const { readP99Ms, writeP99Ms, scanP99Ms, transactionP99Ms: transaction } = deps.objectives;
    this.#deps = deps;
    this.#keys = new Busiest(deps.clock.monotonicMs());
    this.#clients = new Busiest(deps.clock.monotonicMs());
    this.#slowMs = { read: readP99Ms, write: writeP99Ms, scan: scanP99Ms, transaction };
  }

  /**
   * Follows a call whose synchronous part has ended; it stands for `weight` calls. The caller
   * reports the end to the result, once.
   */
  follow(
    kind: KindNumber,
    beganMs: number,
    weight: number,
    subject: CallSubject,
  ): (nowMs: number, error: unknown) => void {
    const { clock, loop } = this.#deps;
    const sentMs = clock.monotonicMs();
    const call = this.#count(kind, beganMs, weight, subject);
    const marks = isWrite(call.kind) ? this.#marksAt(sentMs) : null;
    const lateBeforeMs = loop?.enter(sentMs) ?? 0;
    return (nowMs, error) => {
      const loopMs = sentMs - beganMs + (loop?.leave(nowMs) ?? 0) - lateBeforeMs;
      if (nowMs - beganMs <= this.#slowMs[call.kind]) return;
      this.#log(call, nowMs, this.#phasesOf(nowMs - beganMs, loopMs, marks), error);
    };
  }

  /** `follow` for a call that was synchronous. */
  ended(
    kind: KindNumber,
    beganMs: number,
    nowMs: number,
    weight: number,
    keys?: SampledKeys,
  ): void {
    const call = this.#count(kind, beganMs, weight, { keys });
    const tookMs = nowMs - beganMs;
    if (tookMs <= this.#slowMs[call.kind]) return;
    this.#log(call, nowMs, this.#phasesOf(tookMs, tookMs, null), null);
  }

  report(): SampledCalls {
    const nowMs = this.#deps.clock.monotonicMs();
    return {
      slow: this.#slow.map(({ call }) => call),
      keys: this.#keys.list(nowMs).map(([name, rates]) => [keyText(name), rates]),
      clients: this.#clients.list(nowMs),
    };
  }

  #count(number: KindNumber, beganMs: number, weight: number, subject: CallSubject): BegunCall {
    const { keys = [], shard, client } = subject;
    const kind = callKinds[number as number] as CallKind;
    const isOne = typeof keys === 'string' || isBytes(keys);
    const chosen = isOne ? keys : keys[this.#turn++ % keys.length];
    const key = chosen === undefined ? null : nameOf(chosen);
    if (key !== null && kind !== 'scan') {
      this.#keys.add(key, isWrite(kind), isOne ? weight : weight * keys.length, beganMs);
    }
    if (client !== undefined)
      this.#clients.add(withoutPort(client), isWrite(kind), weight, beganMs);
    return { kind, beganMs, key, shard, client };
  }

  #marksAt(nowMs: number): WaitMarks {
    if (this.#marks !== null && nowMs - this.#marks.atMs < marksMs) return this.#marks;
    const { syncs, rounds } = this.#deps;
    this.#marks = { atMs: nowMs, syncs: syncs?.() ?? nothing, rounds: rounds?.() ?? nothing };
    return this.#marks;
  }

  /** The log's thread times its own syncs, so they count first. A round includes all delays. */
  #phasesOf(tookMs: number, lateMs: number, marks: WaitMarks | null): CallPhases {
    const { syncs, rounds } = this.#deps;
    const diskMs = Math.min(tookMs, marks && syncs ? waitedMs(marks.syncs, syncs()) : 0);
    const loopMs = Math.min(tookMs - diskMs, lateMs);
    const roundMs = Math.min(tookMs, marks && rounds ? waitedMs(marks.rounds, rounds()) : 0);
    const replicasMs = Math.max(0, roundMs - diskMs - loopMs);
    const otherMs = Math.max(0, tookMs - diskMs - loopMs - replicasMs);
    return { diskMs, replicasMs, loopMs, otherMs };
  }

  /** A span keeps its slowest calls, so that one bad minute does not push all others out. */
  #log(begun: BegunCall, nowMs: number, phases: CallPhases, error: unknown): void {
    const { kind, beganMs, shard = null, client = null } = begun;
    const [tookMs, span] = [nowMs - beganMs, Math.floor(nowMs / limits.slowCallSpanMs)];
    const rivals = this.#slow.slice(-limits.slowCallsOfSpanMax).filter((one) => one.span === span);
    if (rivals.length === limits.slowCallsOfSpanMax) {
      const fastest = rivals.reduce((a, b) => (a.call.tookMs <= b.call.tookMs ? a : b));
      if (fastest.call.tookMs >= tookMs) return;
      this.#slow.splice(this.#slow.lastIndexOf(fastest), 1);
    } else if (this.#slow.length === limits.slowCallsMax) this.#slow.shift();
    const { node, clock } = this.#deps;
    const key = begun.key === null ? null : keyText(begun.key);
    const code = error === null ? null : (codeOf(error) ?? 'an error of the caller');
    const atMs = Math.round(clock.wallMs());
    this.#slow.push({ span, call: { atMs, node, kind, tookMs, phases, key, shard, client, code } });
  }
}

function isWrite(kind: CallKind): boolean {
  return kind === 'write' || kind === 'transaction';
}

/** A write waits for the sync or round that is under way, and then for its own. */
function waitedMs(before: HistogramTotals, after: HistogramTotals): number {
  const [count, ms] = [after.count - before.count, (after.sum - before.sum) * 1000];
  return count > 2 ? (2 * ms) / count : ms;
}

/** A copy of the key's beginning, one character for each byte, and one byte more if it goes on. */
function nameOf(given: string | Uint8Array | { readonly key: Uint8Array }): string {
  const length = limits.sampledKeyBytesMax + 1;
  if (typeof given === 'string') return nameOf(Buffer.from(given.slice(0, length)));
  return bufferOf(isBytes(given) ? given : given.key).toString('latin1', 0, length);
}

function keyText(name: string): string {
  const text = printableText(beginningOf(Buffer.from(name, 'latin1'), limits.sampledKeyBytesMax));
  return name.length > limits.sampledKeyBytesMax ? `${text}...` : text;
}

/** A client has another port at each node, and after each reconnect. */
function withoutPort(client: string | null): string {
  return client?.replace(/:\d+(?=\)?$)/, '') ?? '';
}
