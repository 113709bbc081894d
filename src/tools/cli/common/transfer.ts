/**
 * The progress line for the transfer of a long value.
 *
 *   Storing  ████████░░░░░░░░  1.2 GiB of 2 GiB  350 MiB/s  2.3 s left
 */

import { startProgress } from '../text/progress.ts';
import { bytesText, durationText, throughputText } from '../text/units-text.ts';
import type { CliContext } from './command.ts';
import { throwIfAborted } from './with-store.ts';

/** Passes chunks through. `bytes` gives the bytes transferred so far. */
export function countedChunks(
  source: AsyncIterable<Uint8Array>,
  onProgress: (bytes: number) => void = () => undefined,
) {
  let bytes = 0;
  const count = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      yield chunk;
      bytes += chunk.length;
      onProgress(bytes);
    }
  };
  return { chunks: count(), bytes: () => bytes };
}

/** Passes chunks through, shows progress, and throws THEMIS_ABORTED on Ctrl-C. */
export function startTransfer(
  context: CliContext,
  label: string,
  source: AsyncIterable<Uint8Array>,
  total: number | null,
) {
  const progress = startProgress(context.terminal, context.environment.clock, label);
  const counted = countedChunks(source, (bytes) => {
    throwIfAborted(context.signal);
    const ratio = total === null ? 0 : bytes / Math.max(1, total);
    progress.update(ratio, () => transferText(bytes, total, progress.elapsedMs()));
  });
  return {
    chunks: counted.chunks,
    /** Removes the line; returns the bytes transferred and the duration. */
    end() {
      progress.clear();
      return { bytes: counted.bytes(), durationMs: progress.elapsedMs() };
    },
  };
}

export function transferText(bytes: number, total: number | null, elapsedMs: number): string {
  const speed = throughputText(bytes, elapsedMs);
  if (total === null) return `${bytesText(bytes)}  ${speed}`;
  const left = bytes > 0 ? (Math.max(0, total - bytes) * elapsedMs) / bytes : null;
  const eta = left === null ? '' : `  ${durationText(left)} left`;
  return `${bytesText(bytes)} of ${bytesText(total)}  ${speed}${eta}`;
}
