/**
 * Connects the log's producer to its loop, which runs in a thread in production and inline in the
 * simulator. The producer changes shared words; the driver only wakes and watches.
 */
export interface LogDriver {
  /** Records were published: wake the loop if it sleeps. */
  wake(): void;
  /**
   * Calls `changed` once, in a later tick, soon after the durable position differs from `seen` or
   * the log has ended. A pending watch keeps the process alive.
   */
  watch(seen: number, changed: () => void): void;
  /** A rare request, answered between batches. */
  request<T>(task: string, argument: unknown): Promise<T>;
  /** The cause of phase `failed`; waits for the thread to report its error. */
  failure(): Promise<unknown>;
  /** Ends the loop (it was asked to stop, or it failed). */
  close(): Promise<void>;
}
