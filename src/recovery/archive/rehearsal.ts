/**
 * Rehearses restores without writing a store. The results are compared with hashes that were taken
 * from the running store's own state, so they test the log as well as its checksums.
 */
import { inLanes, isThemisError, must } from '../../base/index.js';
import { isReserved } from '../../state/index.js';
import { type CommandOperation, readCommand } from '../../transaction/index.js';
import { type ArchiveObjects, archiveCorrupt } from './archive-objects.js';
import { type BaseName, readBase } from './bases.js';
import { keysAmong } from './lacking-values.js';
import { isReference, largeAtOnce, readValue, valueNameOf } from './large-values.js';
import { ArchiveMoment } from './moment.js';
import { commandsIn, MomentHash, readAhead } from './runs.js';
import { readSegment, requireLink, type StateCheck } from './segments.js';
import { type ArchiveSpan, readContents, spanAt, timeText } from './spans.js';

export interface RehearsalReport {
  readonly spans: readonly ArchiveSpan[];
  /** Restores whose state had the hash of the store's, and the time of the newest. */
  readonly hashes: number;
  readonly hashedMs: number;
  /** At the newest moment. */
  readonly entries: number;
  readonly largeValues: number;
  /** The keys whose values that moment lacks. */
  readonly lacking: readonly Buffer[];
}

/** Reads everything that a restore may need. Throws THEMIS_ARCHIVE_CORRUPT and _SPAN. */
export async function rehearse(
  archive: ArchiveObjects,
  onStep: (timeMs: number) => void,
): Promise<RehearsalReport> {
  const contents = await readContents(archive);
  const [oldest = spanAt(archive.location, contents, null)] = contents.spans;
  const rehearsal = new Rehearsal(archive, onStep);
  await rehearsal.readLog(must(oldest.bases[0], 'a span has a base').segment, contents.newest);
  if (contents.damage !== null) throw contents.damage;
  for (const span of contents.spans) await rehearsal.run(span);
  return { spans: contents.spans, ...rehearsal.report };
}

class Rehearsal {
  readonly report = { hashes: 0, hashedMs: 0, entries: 0, largeValues: 0, lacking: [] as Buffer[] };
  readonly #archive: ArchiveObjects;
  readonly #onStep: (timeMs: number) => void;
  readonly #readValues = new Set<string>();
  readonly #lacking = new Set<string>();

  constructor(archive: ArchiveObjects, onStep: (timeMs: number) => void) {
    this.#archive = archive;
    this.#onStep = onStep;
  }

  /** With the large values of the moments between those that are rehearsed. */
  async readLog(first: number, last: number): Promise<void> {
    const read = (number: number) => readSegment(this.#archive, number);
    let previous: string | null = null;
    for await (const segment of readAhead(first, last, 8, read)) {
      if (previous !== null) requireLink(this.#archive, previous, segment);
      previous = segment.fingerprint;
      this.#onStep(segment.header.timeMs);
      if (segment.number === first) continue;
      const commands = [...commandsIn(segment.commands)];
      await this.#readLarge(commands.flatMap((command) => readCommand(command, 0)));
    }
  }

  async run({ bases, last, toMs }: ArchiveSpan): Promise<void> {
    const { check } = last.header;
    for (const [at, base] of bases.entries()) {
      const next = bases[at + 1];
      const restore = (atMs: number, expected: StateCheck | null) => {
        return this.#restore({ base, atMs, lastSegment: last.number }, expected);
      };
      await restore(base.timeMs, await readBase(this.#archive, base));
      const isChecked = check !== null && check.timeMs > base.timeMs;
      if (isChecked && check.timeMs < (next?.timeMs ?? Infinity))
        await restore(check.timeMs, check);
      await restore(next?.timeMs ?? toMs, next ? await readBase(this.#archive, next) : null);
    }
  }

  async #restore(
    choice: { base: BaseName; atMs: number; lastSegment: number },
    expected: StateCheck | null,
  ): Promise<void> {
    const archive = this.#archive;
    const { report } = this;
    this.#onStep(choice.atMs);
    const moment = await ArchiveMoment.read(archive, { ...choice, range: null });
    const hash = new MomentHash(moment.timeMs);
    [report.entries, report.largeValues, report.lacking] = [0, 0, []];
    try {
      for await (const page of moment.entries()) {
        hash.add(page);
        const live = page.filter(({ key, expiresMs = Infinity }) => {
          return !isReserved(key) && expiresMs > moment.timeMs;
        });
        report.entries += live.length;
        report.largeValues += live.filter(({ type }) => type === 'blob').length;
        await this.#readLarge(page);
        report.lacking.push(...keysAmong(page, this.#lacking));
      }
    } finally {
      await moment.close();
    }
    if (expected === null) return;
    if (hash.end() !== expected.hash) {
      const what = `a restore to ${timeText(moment.timeMs)} differs from the state of the store then`;
      throw archiveCorrupt(archive.location, what);
    }
    report.hashes++;
    report.hashedMs = moment.timeMs;
  }

  async #readLarge(operations: readonly CommandOperation[]): Promise<void> {
    const names = operations.flatMap((one) => {
      return one.type === 'blob' && isReference(one.value) ? [valueNameOf(one.value)] : [];
    });
    const unread = names.filter((name) => !this.#readValues.has(name));
    await inLanes(unread.length, largeAtOnce, async (at) => {
      const name = must(unread[at], 'a value for each lane');
      try {
        for await (const _ of readValue(this.#archive, name));
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
        this.#lacking.add(name);
      }
      this.#readValues.add(name);
    });
  }
}
