/**
 * Passes the cuts that a writer could not ship to the next writer, in a record of the store. The
 * logs have the writes between them, so an orderly stop during an outage leaves no gap.
 *
 *   key    `historyKeysStart`, "waiting", in the first shard
 *   value  JSON: WaitingRecord
 *
 * The record has no user data, so it leaves out the cuts that show writes ahead of their logs.
 */
import { groupOf } from '../../../protocols/metadata/index.ts';
import { KiB } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import { historyKeysStart, versionFloorKey } from '../../../storage/state/index.ts';
import type { WatchedLogs } from '../../watch/index.ts';
import { spaced } from './cut-queue.ts';
import type { CutVersions } from './store-cuts.ts';

interface WaitingRecord {
  /** After a restore or a recovery the floor differs, and the versions name other writes. */
  readonly floor: string | null;
  readonly groups: readonly number[];
  /** The time and the version of each group, less those of the row before. */
  readonly rows: readonly (readonly number[])[];
}

const key = Buffer.concat([historyKeysStart, Buffer.from('waiting')]);
/** A snapshot's description repeats a shard's own records, up to four times as much. */
const recordBytesMax = 64 * KiB;
/** The version of a shard that did not exist yet. */
const unborn = -1;

/** Invariant: the record's cuts are taken once, before this writer replaces the record. */
export class WaitingCuts {
  readonly #logs: () => WatchedLogs;
  readonly #clock: Clock;
  #isTaken = false;
  /** The time of the newest cut in the record; null if it has none. */
  #newestMs: number | null = null;

  constructor(logs: () => WatchedLogs, clock: Clock) {
    this.#logs = logs;
    this.#clock = clock;
  }

  /** The cuts of earlier writers, oldest first; none after the first call. */
  async take(): Promise<CutVersions[]> {
    if (this.#isTaken) return [];
    const read = (name: Uint8Array) => this.#logs().record(this.#shard, name);
    const value = await read(key);
    const floor = value && (await read(versionFloorKey));
    if (this.#isTaken) return [];
    this.#isTaken = true;
    const cuts = value === undefined ? [] : decode(value, this.#clock);
    this.#newestMs = cuts.at(-1)?.timeMs ?? null;
    const current = floor === undefined ? null : Buffer.from(floor).toString('base64');
    return cuts.filter((cut) => cut.floor === current);
  }

  /** Beyond the record's size, it drops the cuts that leave no gap, and then every other one. */
  async store(all: readonly CutVersions[]): Promise<void> {
    const floor = all.at(-1)?.floor;
    let cuts = all.filter((cut) => cut.later.length === 0 && cut.floor === floor);
    if (encode(cuts).length > recordBytesMax) cuts = spaced(cuts);
    while (encode(cuts).length > recordBytesMax) cuts = cuts.filter((_, at) => at % 2 === 1);
    await this.#logs().writeRecord(this.#shard, key, encode(cuts));
    this.#newestMs = cuts.at(-1)?.timeMs ?? null;
  }

  /** Empties the record once the archive has a restore point as late as its cuts. */
  async shippedUpTo(timeMs: number): Promise<void> {
    if (this.#newestMs !== null && this.#newestMs <= timeMs) await this.store([]);
  }

  get #shard(): number {
    return Math.min(...this.#logs().shardsOf({}).map(groupOf));
  }
}

function encode(cuts: readonly CutVersions[]): Buffer {
  const groups = [...(cuts.at(-1)?.versions.keys() ?? [])];
  const whole = cuts.map(({ timeMs, versions }) => {
    return [timeMs, ...groups.map((group) => versions.get(group) ?? unborn)];
  });
  const rows = whole.map((row, at) =>
    row.map((one, column) => one - (whole[at - 1]?.[column] ?? 0)),
  );
  const record: WaitingRecord = { floor: cuts.at(-1)?.floor ?? null, groups, rows };
  return Buffer.from(JSON.stringify(record));
}

function decode(value: Uint8Array, clock: Clock): CutVersions[] {
  const { floor, groups, rows }: WaitingRecord = JSON.parse(Buffer.from(value).toString());
  const startMs = clock.wallMs() - clock.monotonicMs();
  let sums: number[] = [];
  return rows.map((row) => {
    sums = row.map((one, column) => one + (sums[column] ?? 0));
    const [timeMs = 0, ...all] = sums;
    const pairs = groups.map((group, at) => [group, all[at] ?? unborn] as const);
    const versions = new Map(pairs.filter(([, version]) => version !== unborn));
    const takenMs = timeMs - startMs;
    return { timeMs, takenMs, quietMs: 0, versions, later: [], floor, isInherited: true };
  });
}
