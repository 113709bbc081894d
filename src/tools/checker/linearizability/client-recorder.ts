/**
 * Records the operations of clients as they run. Each client is a process with one operation at a
 * time; after an unknown outcome it continues under a new process number.
 */
import { assert, must } from '../../../runtime/base/index.ts';
import type { ClientEvent } from './client-history.ts';

export class ClientRecorder<Input, Output> {
  readonly #nanoseconds: () => number;
  readonly #onEvent: (event: ClientEvent<Input, Output>) => void;
  readonly #events: ClientEvent<Input, Output>[] = [];
  /** Process by the number of its unanswered operation. */
  readonly #running = new Map<number, number>();
  readonly #busy = new Set<number>();
  #next = 0;

  /**
   * `nanoseconds` must be monotonic, and shared by recordings that are merged. `onEvent` receives
   * each event synchronously, so that a process can persist it before continuing.
   */
  constructor(
    nanoseconds: () => number,
    onEvent: (event: ClientEvent<Input, Output>) => void = () => undefined,
  ) {
    this.#nanoseconds = nanoseconds;
    this.#onEvent = onEvent;
  }

  /** To be called before the operation starts. Returns its number. */
  invoke(process: number, input: Input): number {
    assert(!this.#busy.has(process), `process ${process} is idle`);
    this.#busy.add(process);
    const id = this.#next++;
    this.#running.set(id, process);
    this.#add({ process, time: this.#nanoseconds(), type: 'invoke', input });
    return id;
  }

  /** To be called after the answer has arrived. */
  ok(id: number, output: Output): void {
    const process = this.#end(id);
    this.#busy.delete(process);
    this.#add({ process, time: this.#nanoseconds(), type: 'ok', output });
  }

  /** The operation certainly had no effect, and never will. */
  failed(id: number): void {
    const process = this.#end(id);
    this.#busy.delete(process);
    this.#add({ process, time: this.#nanoseconds(), type: 'fail' });
  }

  /** It may take effect at any time from its invocation on, or never. Its process is retired. */
  unknown(id: number): void {
    const process = this.#end(id);
    this.#add({ process, time: this.#nanoseconds(), type: 'info' });
  }

  events(): readonly ClientEvent<Input, Output>[] {
    return this.#events;
  }

  #end(id: number): number {
    const process = must(this.#running.get(id), `operation ${id} is running`);
    this.#running.delete(id);
    return process;
  }

  #add(event: ClientEvent<Input, Output>): void {
    const last = this.#events.at(-1);
    assert(last === undefined || last.time <= event.time, 'time never goes back');
    this.#events.push(event);
    this.#onEvent(event);
  }
}
