/**
 * A log that says late what it has done: in between, things are durable and nobody knows, which is
 * when a crash teaches most.
 */
import type { LogDriver } from '../../src/storage/wal/index.ts';

export class LateLogDriver implements LogDriver {
  readonly #inner: LogDriver;
  readonly #later: (tell: () => void) => void;

  constructor(inner: LogDriver, later: (tell: () => void) => void) {
    this.#inner = inner;
    this.#later = later;
  }

  wake(): void {
    this.#inner.wake();
  }

  watch(seen: number, changed: () => void): void {
    this.#inner.watch(seen, () => this.#later(changed));
  }

  request<T>(task: string, argument: unknown): Promise<T> {
    return this.#inner.request(task, argument);
  }

  failure(): Promise<unknown> {
    return this.#inner.failure();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
