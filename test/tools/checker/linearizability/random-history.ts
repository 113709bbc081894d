/**
 * Histories that are linearizable by construction: clients call a plain store, and one seeded
 * schedule decides when each call starts, when it takes effect, and when its client hears of it.
 * Some clients never hear of it, and then it takes effect at any later time, or never.
 */

import type { RandomStream } from '../../../../src/runtime/io/index.ts';
import type { ClientEvent } from '../../../../src/tools/checker/linearizability/client-history.ts';
import { ClientRecorder } from '../../../../src/tools/checker/linearizability/client-recorder.ts';
import type {
  KeyValue,
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { PlainStore } from './plain-store.ts';

export type KeyValueEvent = ClientEvent<KeyValueInput, KeyValueOutput>;

export interface HistoryShape {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** Of all operations. */
  readonly unknown: number;
  readonly failed: number;
  /** Relative weights; an absent one is 0. */
  readonly mix: Partial<Record<KeyValueInput['f'], number>>;
}

interface Call {
  readonly id: number;
  readonly input: KeyValueInput;
  readonly fate: 'answered' | 'unknown' | 'failed';
  output: KeyValueOutput | null;
  hasHappened: boolean;
}

export class RandomHistory {
  readonly #random: RandomStream;
  readonly #shape: HistoryShape;
  readonly #store = new PlainStore();
  readonly #recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  /** Each client's pending call. */
  readonly #calls: (Call | null)[];
  readonly #processes: number[];
  /** Calls that nobody waits for any more and that may still happen. */
  readonly #late: Call[] = [];
  readonly #kinds: readonly KeyValueInput['f'][];
  #nextProcess: number;
  #time = 0;
  #started = 0;

  constructor(random: RandomStream, shape: HistoryShape) {
    this.#random = random;
    this.#shape = shape;
    this.#recorder = new ClientRecorder(() => this.#time++);
    this.#calls = new Array<Call | null>(shape.clients).fill(null);
    this.#processes = Array.from({ length: shape.clients }, (_, at) => at);
    this.#nextProcess = shape.clients;
    const mix = Object.entries(shape.mix) as [KeyValueInput['f'], number][];
    this.#kinds = mix.flatMap(([f, weight]) => new Array<KeyValueInput['f']>(weight).fill(f));
  }

  run(): readonly KeyValueEvent[] {
    while (this.#started < this.#shape.operations || this.#calls.some((call) => call !== null)) {
      if (this.#late.length > 0 && this.#random.chance(0.05)) this.#happenLate();
      this.#advance(this.#random.below(this.#shape.clients));
    }
    return this.#recorder.events();
  }

  #advance(client: number): void {
    const call = this.#calls[client] ?? null;
    if (call === null) {
      if (this.#started < this.#shape.operations) this.#start(client);
    } else if (call.fate === 'answered' && !call.hasHappened) {
      this.#happen(call);
    } else {
      this.#calls[client] = null;
      this.#end(call, client);
    }
  }

  #start(client: number): void {
    this.#started++;
    const process = this.#processes[client] ?? -1;
    const input = this.#input();
    const draw = this.#random.float();
    const { unknown, failed } = this.#shape;
    const fate = draw < unknown ? 'unknown' : draw < unknown + failed ? 'failed' : 'answered';
    const id = this.#recorder.invoke(process, input);
    const call: Call = { id, input, fate, output: null, hasHappened: false };
    if (fate === 'unknown' && this.#random.chance(0.3)) this.#happen(call);
    this.#calls[client] = call;
  }

  #end(call: Call, client: number): void {
    if (call.fate === 'failed') {
      this.#recorder.failed(call.id);
    } else if (call.fate === 'answered') {
      this.#recorder.ok(call.id, call.output);
    } else {
      // Some clients say that they gave up, others are just gone.
      if (this.#random.chance(0.7)) this.#recorder.unknown(call.id);
      this.#processes[client] = this.#nextProcess++;
      if (!call.hasHappened && this.#random.chance(0.5)) this.#late.push(call);
    }
  }

  #happen(call: Call): void {
    call.output = this.#store.apply(call.input);
    call.hasHappened = true;
  }

  #happenLate(): void {
    const [call] = this.#late.splice(this.#random.below(this.#late.length), 1);
    if (call !== undefined) this.#happen(call);
  }

  /** A value is written once, and says by which operation. */
  #input(): KeyValueInput {
    const key = `k${this.#random.below(this.#shape.keys)}`;
    const f = this.#kinds[this.#random.below(this.#kinds.length)] ?? 'get';
    const value = `${this.#started}.`;
    if (f === 'get' || f === 'delete') return { f, key };
    if (f === 'put' || f === 'append') return { f, key, value };
    const from: KeyValue = this.#random.chance(0.7) ? this.#store.get(key) : 'other';
    return { f, key, from, to: this.#random.chance(0.2) ? null : value };
  }
}
