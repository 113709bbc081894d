/** A call that failed at the node that answers it, as operators see it. */
export interface CallFailure {
  readonly method: string;
  /** The caller's name and address. */
  readonly peer: string;
  readonly code: string;
  readonly message: string;
  readonly tookMs: number;
  /** Finds the call in a distributed trace. */
  readonly traceparent: string | undefined;
  /** Failures before this one that were too many to report. */
  readonly skipped: number;
}
