/** themis archive status and verify. */
import { plural, usageError } from '../../../runtime/base/index.ts';
import { isUrl } from '../../../runtime/config/index.ts';
import { keepProcessAlive } from '../../../runtime/io/index.ts';
import {
  type ArchiveObjects,
  afterSilence,
  branchText,
  chooseBranch,
  hasData,
  keysText,
  lackingKeys,
  openArchive,
  readBranches,
  rehearse,
  type TimeSpan,
  timeText,
  wholeTimes,
} from '../../../store/backup/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { startProgress } from '../text/progress.ts';
import { type Pair, renderPairs } from '../text/table.ts';
import { ageMsOf, durationText } from '../text/units-text.ts';

/** Opens the archive that the command names. */
export async function withArchive<T>(
  context: CliContext,
  use: (archive: ArchiveObjects) => Promise<T>,
): Promise<T> {
  const { words, settings, signal } = context;
  const [word = ''] = words;
  const given = settings.text('archiveKeyFile');
  const keyFile = given ? absolute(context, given) : undefined;
  using _alive = keepProcessAlive();
  const location = isUrl(word) ? word : absolute(context, word);
  return await use(await openArchive(location, { keyFile, signal }));
}

/** A check need not wait for a replaced store: if that still runs, the next check fails. */
async function chosenBranch({ settings }: CliContext, whole: ArchiveObjects) {
  const all = await readBranches(whole);
  const name = settings.text('branch') ?? undefined;
  const chosen = chooseBranch(all, { atMs: null, name, nowMs: afterSilence });
  return { ...chosen, others: all.filter((one) => one !== chosen && hasData(one)) };
}

export function status(context: CliContext): Promise<Answer> {
  const ageMsMax = maxAgeOf(context);
  return withArchive(context, async (whole) => {
    const { location, isEncrypted } = whole;
    const { archive, contents, others } = await chosenBranch(context, whole);
    const { head, spans } = contents;
    const { times, damage: hole } = await wholeTimes(archive, spans);
    const damage = contents.damage ?? hole;
    const owner = head?.header.owner ?? null;
    const newestMs = times.at(-1)?.toMs;
    const ageMs = newestMs === undefined ? null : context.environment.clock.wallMs() - newestMs;
    const bases = spans.flatMap((span) => span.bases).map(({ timeMs }) => timeText(timeMs));
    const problem = damage?.message ?? whyStale(ageMs, ageMsMax);
    const pairs: Pair[] = [
      ['archive', `${location}${isEncrypted ? ', encrypted' : ''}`],
      ['store', owner ?? 'none yet'],
      ...spanPairs(times),
    ];
    if (ageMs !== null) {
      pairs.push(['newest', `${durationText(Math.max(0, ageMs))} ago`]);
      pairs.push(['bases', `${bases.length}, the newest of ${bases.at(-1)}`]);
    }
    if (others.length > 0) pairs.push(['branch', archive.name]);
    for (const other of others) pairs.push(['also has', branchText(other)]);
    const keys = await lackingKeys(archive);
    if (keys.length > 0) pairs.push(['lacks', `at some restore points, ${keysText(keys)}`]);
    if (problem !== null) pairs.push(['problem', problem]);
    return {
      value: {
        location,
        isEncrypted,
        owner,
        spans: times.map(timesOf),
        gaps: gapsBetween(times).map(timesOf),
        ageMs,
        bases,
        problem,
        branch: archive.name,
        otherBranches: others.map((other) => other.archive.name),
        lacking: keys.map(textOf),
      },
      text: renderPairs(pairs, context.terminal.columns),
      exitCode: problem === null ? exitCodes.ok : exitCodes.unhealthy,
    };
  });
}

/** Throws THEMIS_USAGE. */
function maxAgeOf({ settings }: CliContext): number {
  const text = settings.text('maxAge');
  const ms = text === null ? Number.POSITIVE_INFINITY : ageMsOf(text);
  if (ms !== null) return ms;
  throw usageError(`--max-age is ${JSON.stringify(text)}; write an age such as 90s, 5m or 2h`);
}

/** A moment in the future would pass the check long after its store has stopped. */
function whyStale(ageMs: number | null, ageMsMax: number): string | null {
  if (ageMs === null) return 'It has no complete base.';
  if (Math.abs(ageMs) <= ageMsMax) return null;
  const distance = `${durationText(Math.abs(ageMs))} ${ageMs < 0 ? 'ahead of this clock' : 'old'}`;
  return `Its newest restore point is ${distance}, above --max-age. See the health of its store.`;
}

function gapsBetween(times: readonly TimeSpan[]): TimeSpan[] {
  const gaps: TimeSpan[] = [];
  let endMs: number | null = null;
  for (const { fromMs, toMs } of times.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (endMs !== null && fromMs > endMs) gaps.push({ fromMs: endMs, toMs: fromMs });
    endMs = Math.max(endMs ?? toMs, toMs);
  }
  return gaps;
}

export function verify(context: CliContext): Promise<Answer> {
  const { terminal, environment } = context;
  return withArchive(context, async (whole) => {
    const { archive } = await chosenBranch(context, whole);
    const progress = startProgress(terminal, environment.clock, 'Verify');
    const onStep = (timeMs: number) => progress.update(0, () => timeText(timeMs));
    const report = await rehearse(archive, onStep).finally(() => progress.clear());
    const { spans, hashes, entries, largeValues } = report;
    const { times } = await wholeTimes(archive, spans);
    const hashedAt = timeText(report.hashedMs);
    const pairs: Pair[] = [
      ...spanPairs(times),
      ['rehearsed', `${plural(hashes, 'state')} with the store's hash, the newest of ${hashedAt}`],
      ['newest', `${plural(entries, 'entry', 'entries')}, ${plural(largeValues, 'large value')}`],
    ];
    const { location } = archive;
    const isWhole = report.lacking.length === 0;
    if (!isWhole) pairs.push(['lacks', `at the newest restore point, ${keysText(report.lacking)}`]);
    const verdict = isWhole ? terminal.style.good('verified') : terminal.style.bad('incomplete');
    return {
      value: {
        location,
        spans: spans.map(timesOf),
        gaps: gapsBetween(times).map(timesOf),
        hashes,
        hashedAt,
        entries,
        largeValues,
        lacking: report.lacking.map(textOf),
      },
      exitCode: isWhole ? exitCodes.ok : exitCodes.unhealthy,
      text: `${verdict} ${location}\n${renderPairs(pairs, terminal.columns)}`,
    };
  });
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString();
}

function timesOf({ fromMs, toMs }: TimeSpan): { from: string; to: string } {
  return { from: timeText(fromMs), to: timeText(toMs) };
}

function spanPairs(spans: readonly TimeSpan[]): Pair[] {
  const gaps = gapsBetween(spans).map(timesOf);
  return [
    ...spans.map(timesOf).map(({ from, to }): Pair => ['restores', `${from} to ${to}`]),
    ...gaps.map(({ from, to }): Pair => ['gap', `after ${from}, before ${to}`]),
  ];
}
