/** themis archive status and verify. */
import { isUrl } from '../../../config/index.js';
import { holdProcess } from '../../../io/index.js';
import {
  type ArchiveObjects,
  type ArchiveSpan,
  keysText,
  lackingKeys,
  openArchive,
  readContents,
  rehearse,
  timeText,
} from '../../../recovery/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { exitCodes } from '../common/exit-codes.js';
import { startProgress } from '../text/progress.js';
import { type Pair, renderPairs } from '../text/table.js';
import { durationText, plural } from '../text/units-text.js';

/** Opens the archive that the command names. */
export async function withArchive<T>(
  context: CommandContext,
  use: (archive: ArchiveObjects) => Promise<T>,
): Promise<T> {
  const { words, settings, signal } = context;
  const [word = ''] = words;
  const given = settings.text('archiveKeyFile');
  const keyFile = given ? absolute(context, given) : undefined;
  const release = holdProcess();
  try {
    const location = isUrl(word) ? word : absolute(context, word);
    return await use(await openArchive(location, { keyFile, signal }));
  } finally {
    release();
  }
}

export function status(context: CommandContext): Promise<Answer> {
  return withArchive(context, async (archive) => {
    const { location, isEncrypted } = archive;
    const { head, spans, damage } = await readContents(archive);
    const owner = head?.header.owner ?? null;
    const newestMs = spans.at(-1)?.toMs;
    const ageMs = newestMs === undefined ? null : context.environment.clock.wallMs() - newestMs;
    const bases = spans.flatMap((span) => span.bases).map(({ timeMs }) => timeText(timeMs));
    const problem = damage?.message ?? (ageMs === null ? 'It has no complete base.' : null);
    const pairs: Pair[] = [
      ['archive', `${location}${isEncrypted ? ', encrypted' : ''}`],
      ['store', owner ?? 'none yet'],
      ...spanPairs(spans),
    ];
    if (ageMs !== null) {
      pairs.push(['newest', `${durationText(Math.max(0, ageMs))} ago`]);
      pairs.push(['bases', `${bases.length}, the newest of ${bases.at(-1)}`]);
    }
    const keys = await lackingKeys(archive);
    if (keys.length > 0) pairs.push(['lacks', `at some moments, ${keysText(keys)}`]);
    if (problem !== null) pairs.push(['problem', problem]);
    return {
      value: {
        ...{ location, isEncrypted, owner, spans: spans.map(timesOf), ageMs, bases, problem },
        lacking: keys.map(textOf),
      },
      text: renderPairs(pairs, context.terminal.columns),
      exitCode: problem === null ? exitCodes.ok : exitCodes.unhealthy,
    };
  });
}

export function verify(context: CommandContext): Promise<Answer> {
  const { terminal, environment } = context;
  return withArchive(context, async (archive) => {
    const progress = startProgress(terminal, environment.clock, 'Verify');
    const onStep = (timeMs: number) => progress.update(0, () => timeText(timeMs));
    const report = await rehearse(archive, onStep).finally(() => progress.clear());
    const { spans, hashes, entries, largeValues } = report;
    const hashedAt = timeText(report.hashedMs);
    const pairs: Pair[] = [
      ...spanPairs(spans),
      ['rehearsed', `${plural(hashes, 'state')} with the store's hash, the newest of ${hashedAt}`],
      ['newest', `${plural(entries, 'entry', 'entries')}, ${plural(largeValues, 'large value')}`],
    ];
    const { location } = archive;
    const isWhole = report.lacking.length === 0;
    if (!isWhole) pairs.push(['lacks', `at the newest moment, ${keysText(report.lacking)}`]);
    const verdict = isWhole ? terminal.style.good('verified') : terminal.style.bad('incomplete');
    return {
      value: {
        ...{ location, spans: spans.map(timesOf), hashes, hashedAt, entries, largeValues },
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

function timesOf({ fromMs, toMs }: ArchiveSpan): { from: string; to: string } {
  return { from: timeText(fromMs), to: timeText(toMs) };
}

function spanPairs(spans: readonly ArchiveSpan[]): Pair[] {
  return spans.map(timesOf).map(({ from, to }) => ['restores', `${from} to ${to}`]);
}
