/** The times of an archive's moments. They come from wall clocks, which may step either way. */
import { limits } from '../../../runtime/config/index.ts';

export interface TimeSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Part of each segment's header. An archive of format 1 may have only `timeMs`. */
export interface Timeline {
  /** The time of the newest moment, in this segment or an earlier one. */
  readonly timeMs: number;
  /** Like `timeMs`, but without the steps of clocks. Retention counts by it. */
  readonly ageMs?: number | undefined;
  /**
   * Times rise within a *span*. A span begins with the first base of its chain, unless it begins
   * here: at its first segment and moment. `beforeMs` is the time of the moment before that.
   */
  readonly span?: { segment: number; timeMs: number; beforeMs: number } | undefined;
  /** The long intervals of the span that have writes and no moment, oldest first. */
  readonly gaps?: readonly TimeSpan[] | undefined;
}

export interface NextMoment {
  readonly timeMs: number;
  /** The segment that will have it. */
  readonly segment: number;
  /** Monotonic time since the previous moment; infinite if another process has marked that. */
  readonly elapsedMs: number;
  readonly hasWrites: boolean;
  readonly retentionMs: number;
}

export function ageAt({ ageMs, timeMs }: Timeline): number {
  return ageMs ?? timeMs;
}

/**
 * Between two processes, a step of the clock looks like downtime. So either adds at most this to
 * the age, and the archive keeps this much more than its retention.
 */
export function pauseMsMax(retentionMs: number): number {
  return retentionMs / 8;
}

/**
 * Whether the clock has stepped. Between two processes that shows only if it falls, or jumps over
 * the time from which it fell. Such a jump would otherwise cover the times of the earlier span.
 */
export function beginsSpan(
  line: Timeline,
  next: Pick<NextMoment, 'timeMs' | 'elapsedMs'>,
): boolean {
  const stepMs = next.timeMs - line.timeMs;
  if (Math.abs(stepMs) <= limits.archiveGapMs) return false;
  const beforeMs = line.span?.beforeMs ?? 0;
  const returns = line.timeMs < beforeMs && beforeMs <= next.timeMs;
  return stepMs < 0 || stepMs - next.elapsedMs > limits.archiveGapMs || returns;
}

export function advanced(line: Timeline, next: NextMoment): Timeline {
  const isFirst = beginsSpan(line, next);
  const timeMs = isFirst ? next.timeMs : Math.max(next.timeMs, line.timeMs + 1);
  const [stepMs, pauseMs] = [timeMs - line.timeMs, pauseMsMax(next.retentionMs)];
  const knownMs = Number.isFinite(next.elapsedMs) ? next.elapsedMs : pauseMs;
  const ageMs = Math.round(ageAt(line) + Math.max(-pauseMs, Math.min(stepMs, knownMs)));
  if (isFirst) {
    const span = { segment: next.segment, timeMs, beforeMs: line.timeMs };
    return { timeMs, ageMs, span, gaps: [] };
  }
  const gaps = [...(line.gaps ?? [])];
  if (next.hasWrites && stepMs > limits.archiveGapMs) {
    gaps.push({ fromMs: line.timeMs, toMs: timeMs });
  }
  const [oldest, second] = gaps;
  if (gaps.length > limits.archiveGapsMax && oldest && second) {
    gaps.splice(0, 2, { fromMs: oldest.fromMs, toMs: second.toMs });
  }
  return { timeMs, ageMs, span: line.span, gaps };
}

/**
 * An earlier time for which a late cut is a moment, too, and which leaves no gap before it. Null if
 * the cut is not late, or has a write that was called too late for that.
 */
export function stallStartMs(
  line: Timeline,
  cut: { readonly timeMs: number; readonly quietMs: number },
): number | null {
  const latestMs = line.timeMs + limits.archiveGapMs;
  const calledMs = Math.ceil(cut.timeMs - cut.quietMs);
  if (cut.timeMs <= latestMs || calledMs > latestMs) return null;
  return Math.max(calledMs, line.timeMs + limits.archiveCutMs);
}

/** The parts of `times` that lie in none of the gaps. */
export function withoutGaps(times: TimeSpan, gaps: readonly TimeSpan[] = []): TimeSpan[] {
  const inside = gaps.filter(({ fromMs, toMs }) => toMs > times.fromMs && fromMs < times.toMs);
  const starts = [times.fromMs, ...inside.map(({ toMs }) => toMs)];
  return starts
    .map((fromMs, at) => ({ fromMs, toMs: inside[at]?.fromMs ?? times.toMs }))
    .filter(({ fromMs, toMs }) => fromMs <= toMs);
}

/** The times without a moment that `line` has added to `before`, an earlier line of its chain. */
export function gapsSince(before: Timeline, line: Timeline): TimeSpan[] {
  const { span, gaps = [] } = line;
  if (span === undefined || span.segment === before.span?.segment) {
    return gaps.filter(({ toMs }) => toMs > before.timeMs);
  }
  const skipped = { fromMs: span.beforeMs, toMs: span.timeMs };
  return skipped.fromMs < skipped.toMs ? [skipped, ...gaps] : [...gaps];
}
