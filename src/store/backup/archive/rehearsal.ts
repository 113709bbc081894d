/**
 * Rehearses restores without writing a store. The results are compared with hashes that were taken
 * from the running store's own state, so they test the log as well as its checksums.
 */

import { type CommandOperation, readCommand } from '../../../protocols/transaction/index.ts';
import { eachInParallel, isThemisError } from '../../../runtime/base/index.ts';
import { isReserved } from '../../../storage/state/index.ts';
import { type ArchiveObjects, archiveCorrupt } from './archive-objects.ts';
import { causeOfFailure, lossOf, readBase } from './bases.ts';
import { keysAmong, namingKey } from './lacking-values.ts';
import { isReference, largeAtOnce, readValue, valueNameOf } from './large-values.ts';
import { ArchiveMoment, type MomentChoice } from './moment.ts';
import { type BaseName, readSegment, requireLink, type StateCheck } from './segments.ts';
import { commandsIn, MomentHash, readAhead } from './sorted-runs.ts';
import { type ArchiveContents, type ArchiveSpan, readContents, spanAt, timeText } from './spans.ts';

export interface RehearsalReport {
  readonly spans: readonly ArchiveSpan[];
  /** How many restores matched the store's hash. `hashedMs` is the time of the newest. */
  readonly hashes: number;
  readonly hashedMs: number;
  /** The number of entries at the newest moment. */
  readonly entries: number;
  readonly largeValues: number;
  /** The keys whose values that moment lacks. */
  readonly lacking: readonly Buffer[];
}

/** Attempts of a rehearsal. It restarts when retention removes all the bases that it has listed. */
const attemptsMax = 3;

/**
 * Reads everything that a restore may need, and leaves out the moments that expire meanwhile.
 * Throws THEMIS_ARCHIVE_CORRUPT and _SPAN.
 */
export async function rehearse(
  archive: ArchiveObjects,
  onStep: (timeMs: number) => void,
): Promise<RehearsalReport> {
  const rehearsal = new Rehearsal(archive, onStep);
  for (let attempts = 1; ; attempts++) {
    const contents = await readContents(archive);
    if (contents.spans.length === 0) spanAt(archive.location, contents, null);
    const expired = await rehearsal.run(contents);
    const spans = contents.spans.flatMap((span) => {
      const isKept = ({ segment }: BaseName): boolean => segment > (expired?.segment ?? 0);
      const [bases, routes] = [
        span.bases.filter(isKept),
        span.routes.filter((one) => isKept(one.base)),
      ];
      return routes[0] === undefined ? [] : [{ ...span, bases, routes, fromMs: routes[0].fromMs }];
    });
    if (contents.damage !== null) throw contents.damage;
    if (spans.length > 0) return { spans, ...rehearsal.report };
    if (attempts === attemptsMax) throw expired?.error;
  }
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

  /** Returns the segment of the newest base that has expired meanwhile. */
  async run({ spans, newest }: ArchiveContents) {
    const steps = spans.flatMap((span) => span.routes.map((route, at) => ({ span, route, at })));
    const bases = spans.flatMap((span) => span.bases);
    let expired: { segment: number; error: unknown } | null = null;
    for (const { span, route, at } of steps) {
      const { base } = route;
      try {
        const next = bases.find(({ segment }) => segment > base.segment);
        if (base.segment >= span.first) await this.#readLog(base.segment, next?.segment ?? newest);
        await this.#restoreFrom(span, route, span.routes[at + 1]?.base);
      } catch (failure) {
        const error = await causeOfFailure(this.#archive, base, failure);
        if (!isThemisError(error, 'THEMIS_ARCHIVE_SPAN')) throw error;
        if (base.segment > (expired?.segment ?? 0)) expired = { segment: base.segment, error };
      }
    }
    return expired;
  }

  /**
   * Verifies the segments, and the large values that only moments between the rehearsed ones have.
   */
  async #readLog(first: number, last: number): Promise<void> {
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

  async #restoreFrom(span: ArchiveSpan, route: ArchiveSpan['routes'][number], next?: BaseName) {
    const { base, fromMs } = route;
    const { check } = span.last.header;
    const restore = (atMs: number, expected: StateCheck | null) => {
      return this.#restore({ span, route, atMs, range: null }, expected);
    };
    if (base.segment >= span.first) await restore(fromMs, await readBase(this.#archive, base));
    const isChecked = check !== null && check.timeMs > fromMs;
    if (isChecked && check.timeMs < (next?.timeMs ?? Infinity)) await restore(check.timeMs, check);
    const [own, later] = [
      await readBase(this.#archive, base),
      next && (await readBase(this.#archive, next)),
    ];
    // The log has no commands for an accepted loss, so it does not lead to the base after one.
    await restore(next?.timeMs ?? span.toMs, later && lossOf(later) === lossOf(own) ? later : null);
  }

  async #restore(choice: MomentChoice, expected: StateCheck | null): Promise<void> {
    const archive = this.#archive;
    const { report } = this;
    this.#onStep(choice.atMs);
    const moment = await ArchiveMoment.read(archive, choice);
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
    if (expected === null || moment.followsRestore) return;
    if (hash.end() !== expected.hash) {
      const what = `a restore to ${timeText(moment.timeMs)} differs from the state of the store then`;
      throw archiveCorrupt(archive.location, what);
    }
    report.hashes++;
    report.hashedMs = moment.timeMs;
  }

  async #readLarge(operations: readonly CommandOperation[]): Promise<void> {
    const values = operations.flatMap((one) => {
      if (one.type !== 'blob' || !isReference(one.value)) return [];
      return [{ key: one.key, name: valueNameOf(one.value) }];
    });
    const unread = values.filter(({ name }) => !this.#readValues.has(name));
    await eachInParallel(unread, largeAtOnce, async ({ key, name }) => {
      try {
        for await (const _ of readValue(this.#archive, name));
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw namingKey(error, key);
        this.#lacking.add(name);
      }
      this.#readValues.add(name);
    });
  }
}
