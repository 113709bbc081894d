/** The header `grpc-timeout`: up to eight digits and a unit. */
import { ThemisError } from '../../../runtime/base/index.ts';

const unitMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Milliseconds; Infinity without a header. Throws THEMIS_MESSAGE_INVALID for another text. */
export function timeoutMsOf(text: string | undefined): number {
  if (text === undefined) return Number.POSITIVE_INFINITY;
  const unit = unitMs[text.slice(-1)];
  const digits = text.slice(0, -1);
  if (unit !== undefined && /^[0-9]{1,8}$/.test(digits)) return Number(digits) * unit;
  throw new ThemisError('THEMIS_MESSAGE_INVALID', `grpc-timeout cannot be "${text}".`);
}

export function timeoutText(wholeMs: number): string {
  return `${Math.min(wholeMs, 99_999_999)}m`;
}
