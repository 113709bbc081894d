/**
 * The file `objectives`, by which windows survive a restart. Lines are appended; a long file is
 * replaced by the slots of the windows. A damaged or torn line is skipped.
 *
 *   offset  size  field
 *        0     1  newline
 *        1     8  CRC-32 of the JSON, in hexadecimal digits
 *        9     1  space
 *       10     n  a ObjectivesLine as JSON; tally.ts has the columns of its cells
 *
 * Lines of one process are placed by `afterMs`, which a monotonic clock measured. Only the gap
 * between two processes is taken from the wall clock, and never as negative.
 */
import { crc32 } from 'node:zlib';
import { bufferOf } from '../base/index.ts';
import { limits } from '../config/index.ts';
import type { Clock, HostMeter } from '../io/index.ts';
import { type Cells, Tally } from './tally.ts';
import { type TallySpan, Windows } from './windows.ts';

export const historyName = 'objectives';

interface ObjectivesLine {
  readonly wallMs: number;
  /** Since the previous line; null in the first line of a process. */
  readonly afterMs: number | null;
  /** How long before the line its span began and ended. */
  readonly agesMs: readonly [number, number];
  /** Absent: all tiers. */
  readonly tier?: number;
  readonly cells: Cells;
}

export interface ObjectivesFileDeps {
  readonly path: string;
  readonly files: HostMeter['files'];
  readonly clock: Clock;
  /** Resolves in a later tick. */
  readonly breathe: () => Promise<void>;
}

export interface LoadedObjectives {
  readonly windows: Windows;
  readonly damagedLines: number;
  /** How far the wall clock is behind the last line. */
  readonly behindMs: number;
}

/** Characters that are encoded or decoded in one tick: about a millisecond. */
const sliceLength = 32_768;
/** Slots of 5 seconds are not kept when the file is replaced. */
const keptTiers = [1, 2];

/** Invariant: the caller makes one call at a time. Methods reject with the system's errors. */
export class ObjectivesFile {
  readonly #deps: ObjectivesFileDeps;
  /** Monotonic time of this process's last line. */
  #writtenMs: number | null = null;
  #bytesMax: number = limits.sloFileBytes;
  #sliced = 0;
  /** The length of the file before this process appended to it. */
  #earlierBytes: number | undefined;
  /** The two clocks at the start, from which the gap to the earlier process is taken. */
  readonly #start: { readonly wallMs: number; readonly atMs: number };

  constructor(deps: ObjectivesFileDeps) {
    this.#deps = deps;
    this.#start = { wallMs: deps.clock.wallMs(), atMs: deps.clock.monotonicMs() };
  }

  /** Resolves with whether the file is due to be replaced. */
  async append(span: TallySpan): Promise<boolean> {
    const { files, path, clock } = this.#deps;
    const [nowMs, beforeMs] = [clock.monotonicMs(), this.#writtenMs];
    const line = lineOf(span, nowMs, clock.wallMs(), beforeMs === null ? null : nowMs - beforeMs);
    // The leading newline ends a line that a crash has torn.
    const added = Buffer.from(`\n${encoded(line)}`);
    const bytes = await files.append(path, added);
    this.#earlierBytes ??= bytes - added.length;
    this.#writtenMs = nowMs;
    return bytes > this.#bytesMax;
  }

  async replace(windows: Windows): Promise<void> {
    const { files, path, clock } = this.#deps;
    const [nowMs, wallMs] = [clock.monotonicMs(), clock.wallMs()];
    const lines: Buffer[] = [];
    for (const tier of keptTiers) {
      for (const span of windows.spans(tier)) {
        const line = encoded({ ...lineOf(span, nowMs, wallMs, 0), tier });
        lines.push(Buffer.from(`\n${line}`));
        await this.#spend(line.length);
      }
    }
    const bytes = Buffer.concat(lines);
    await files.replace(path, bytes);
    this.#writtenMs = nowMs;
    this.#bytesMax = bytes.length + limits.sloFileBytes;
  }

  /** Reads the lines of earlier processes; not after `replace`. */
  async load(): Promise<LoadedObjectives> {
    const { files, path } = this.#deps;
    const bytes = (await files.read(path, limits.sloFileBytesMax)) ?? new Uint8Array(0);
    // A crash may leave zeros where a line was appended.
    const texts = bufferOf(bytes)
      .toString('latin1', 0, this.#earlierBytes)
      .split(/[\n\0]+/);
    const placed: { readonly line: ObjectivesLine; readonly atMs: number }[] = [];
    let [damagedLines, lastMs, lastWallMs] = [0, 0, Number.NaN];
    for (const text of texts.filter((one) => one !== '')) {
      await this.#spend(text.length);
      const line = decoded(text);
      if (line === null) {
        damagedLines++;
        continue;
      }
      if (placed.length > 0) lastMs += line.afterMs ?? Math.max(0, line.wallMs - lastWallMs);
      lastWallMs = line.wallMs;
      placed.push({ line, atMs: lastMs });
    }
    const gapMs = placed.length === 0 ? 0 : this.#start.wallMs - lastWallMs;
    const shiftMs = this.#start.atMs - Math.max(0, gapMs) - lastMs;
    const windows = new Windows();
    // Newest first, so that the finer tiers skip old lines.
    for (const { line, atMs } of placed.reverse()) {
      const [fromMs, toMs] = [atMs + shiftMs - line.agesMs[0], atMs + shiftMs - line.agesMs[1]];
      windows.add({ fromMs, toMs, tally: Tally.of(line.cells) }, line.tier);
      await this.#spend(sliceLength / 32);
    }
    return { windows, damagedLines, behindMs: Math.max(0, -gapMs) };
  }

  async #spend(length: number): Promise<void> {
    this.#sliced += length;
    if (this.#sliced < sliceLength) return;
    this.#sliced = 0;
    await this.#deps.breathe();
  }
}

function lineOf(
  span: TallySpan,
  nowMs: number,
  wallMs: number,
  after: number | null,
): ObjectivesLine {
  return {
    wallMs: Math.round(wallMs),
    afterMs: after === null ? null : Math.round(after),
    agesMs: [Math.round(nowMs - span.fromMs), Math.round(nowMs - span.toMs)],
    cells: span.tally.cells(),
  };
}

function checksumOf(json: string): string {
  return crc32(json).toString(16).padStart(8, '0');
}

function encoded(line: ObjectivesLine): string {
  const json = JSON.stringify(line);
  return `${checksumOf(json)} ${json}`;
}

function decoded(text: string): ObjectivesLine | null {
  const json = text.slice(9);
  const isIntact = json.startsWith('{') && text.startsWith(checksumOf(json));
  return isIntact ? (JSON.parse(json) as ObjectivesLine) : null;
}
