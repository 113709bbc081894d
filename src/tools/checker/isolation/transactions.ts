/**
 * Records of transactions that append numbers to lists and read them. A list reveals all earlier
 * writes and their order, so dependencies follow without a search.
 */

export type ListStep =
  | { readonly f: 'append'; readonly key: string; readonly value: number }
  /** Null until the answer arrives. */
  | { readonly f: 'read'; readonly key: string; readonly list: readonly number[] | null };

export type ListSteps = readonly ListStep[];

export interface RecordedTransaction {
  readonly process: number;
  readonly steps: ListSteps;
  /** The call of the API, such as `scan`, for messages. */
  readonly call?: string;
  /** `unknown`: it may have happened at any time after its invocation, or never. */
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  readonly invokedAt: number;
  /** Infinity when it was never answered. */
  readonly returnedAt: number;
}

export function describeTransaction({
  process,
  steps,
  outcome,
  call,
}: RecordedTransaction): string {
  const parts = steps.map((step) =>
    step.f === 'append'
      ? `${step.key}+${step.value}`
      : `${step.key}=${step.list === null ? '?' : `[${shortened(step.list)}]`}`,
  );
  const end = outcome === 'committed' ? '' : ` (${outcome})`;
  return `process ${process}${call === undefined ? '' : `, ${call}`}: ${parts.join(' ')}${end}`;
}

/** Keeps the end of the list, which identifies its version. */
function shortened(list: readonly number[]): string {
  return list.length <= 12 ? list.join(' ') : `.. ${list.slice(-10).join(' ')}`;
}
