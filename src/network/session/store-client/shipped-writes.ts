/** The close of a handle on a shared folder waits until the owner has shipped its writes. */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { keepAlivePause, type Runtime } from '../../../runtime/io/index.js';
import type { ArchiveStatus } from '../../../store/contract/index.js';

const pollMs = 50;

/**
 * Resolves when the archive has all writes from before this call. Throws
 * THEMIS_ARCHIVE_UNAVAILABLE once it has got no restore point for `limits.archiveCloseMs`.
 */
export async function whenShipped(
  runtime: Pick<Runtime, 'clock' | 'timers' | 'keepAlive'>,
  statusNow: () => Promise<ArchiveStatus | undefined>,
): Promise<void> {
  const { clock } = runtime;
  const calledMs = clock.monotonicMs();
  let progress = { archivedMs: null as number | null, seenMs: calledMs };
  for (;;) {
    const askedMs = clock.monotonicMs();
    const { state, lagMs = Infinity, archivedMs = null, problem } = (await statusNow()) ?? {};
    if (state === 'shipping' && lagMs < askedMs - calledMs) return;
    if (archivedMs !== progress.archivedMs) progress = { archivedMs, seenMs: askedMs };
    if (askedMs - progress.seenMs >= limits.archiveCloseMs) {
      const cause = problem ?? 'The process that owns the store has not shipped them yet.';
      throw new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', cause);
    }
    await keepAlivePause(runtime, pollMs);
  }
}
