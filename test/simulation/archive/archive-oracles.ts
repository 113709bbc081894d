/** What a store held at each true time, and what its archive must therefore restore. */
import { isThemisError, messageOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pagesOf, userRange } from '../../../src/storage/state/index.ts';
import type { RestoreChoice } from '../../../src/store/backup/archive/archive-reader.ts';
import {
  chooseBranch,
  type RestorePoint,
  readBranches,
  restorePointAt,
} from '../../../src/store/backup/index.ts';
import type { SimLife } from '../nodes/sim-life.ts';
import type { SimBucket } from './sim-bucket.ts';

export type Contents = Readonly<Record<string, string>>;

/** A write takes effect before it is acknowledged, and a time is rounded up. */
const slackMs = 200;

export async function contentsOf({ source }: RestorePoint): Promise<Contents> {
  const pairs: string[][] = [];
  for await (const page of pagesOf(source.iterate(userRange({})), 100)) {
    pairs.push(...page.map(([key, value]) => [String(Buffer.from(key)), String(value)]));
  }
  return Object.fromEntries(pairs);
}

function textOf(contents: Contents): string {
  return JSON.stringify(Object.entries(contents).sort());
}

export class ArchiveOracles {
  contents: Contents = {};
  readonly #bucket: SimBucket;
  /** Its clock is always right. */
  readonly #operator: SimLife;
  readonly #retentionMs: number;
  readonly #history: { readonly fromMs: number; readonly text: string }[] = [];
  /** Moments that were restored once, and whose time is right. */
  readonly #witnesses: { atMs: number; text: string; branch: string }[] = [];

  constructor(bucket: SimBucket, operator: SimLife, retentionMs: number) {
    this.#bucket = bucket;
    this.#operator = operator;
    this.#retentionMs = retentionMs;
    this.changed({});
  }

  get nowMs(): number {
    return this.#operator.clock.wallMs();
  }

  changed(contents: Contents): void {
    this.contents = contents;
    this.#history.push({ fromMs: this.nowMs, text: textOf(contents) });
  }

  /** Null if the archive refuses that time. */
  async pointAt(
    atMs: number | null,
    given: Partial<RestoreChoice> = {},
  ): Promise<RestorePoint | null> {
    const archive = await this.#bucket.open(this.#operator);
    if (archive === null) return null;
    const choice = { atMs, range: null, readsOnce: true, ...given };
    try {
      return await restorePointAt(archive, choice, this.#operator.clock);
    } catch (error) {
      // The operator knows that it has been killed.
      if (/replaced store that may still run/.test(messageOf(error))) {
        const later = { atMs, name: undefined, nowMs: Number.POSITIVE_INFINITY };
        const branch = chooseBranch(await readBranches(archive), later).archive.name;
        return this.pointAt(atMs, { ...given, branch });
      }
      if (isThemisError(error, 'THEMIS_ARCHIVE_SPAN')) return null;
      // After a wrong clock, two branches may have one time.
      if (atMs !== null && isThemisError(error, 'THEMIS_ARCHIVE_AMBIGUOUS')) return null;
      throw error;
    }
  }

  /** An archive that refuses to choose a branch, as during a rollback, is not empty. */
  async isEmpty(): Promise<boolean> {
    try {
      return (await this.pointAt(null)) === null;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_ARCHIVE_AMBIGUOUS')) return false;
      throw error;
    }
  }

  /** The newest moment has every write that is older than the lag that its writer reports. */
  async checkNewest(lagMs: number): Promise<void> {
    const point = await this.pointAt(null);
    const text = point && textOf(await contentsOf(point));
    if (point === null || text === null || !this.#held(text, this.nowMs - lagMs, this.nowMs)) {
      throw new Error(`shipped: with a lag of ${lagMs} ms the archive has ${text}`);
    }
    const isRight = Math.abs(point.timeMs - this.nowMs) < 10 * limits.archiveIdleMsMax;
    const branch = /branches\/(\w+)$/.exec(point.source.location)?.[1] ?? 'main';
    if (isRight) this.#witnesses.push({ atMs: point.timeMs, text, branch });
  }

  async checkRetention(): Promise<void> {
    const young = this.#witnesses.filter(({ atMs }) => this.nowMs - atMs < this.#retentionMs);
    for (const { atMs, text, branch } of young.slice(0, 2)) {
      const point = await this.pointAt(atMs, { branch });
      const found = point && textOf(await contentsOf(point));
      if (found === text || (point === null && (await this.#doubtsClock(atMs, branch)))) continue;
      throw new Error(
        `retention: the moment of ${this.nowMs - atMs} ms ago has ${found}, not ${text}`,
      );
    }
  }

  async checkTime(atMs: number): Promise<void> {
    const point = await this.pointAt(atMs);
    const text = point && textOf(await contentsOf(point));
    if (text === null || this.#held(text, atMs - limits.archiveGapMs, atMs)) return;
    throw new Error(`that time: ${this.nowMs - atMs} ms ago the store did not hold ${text}`);
  }

  async #doubtsClock(atMs: number, branch: string): Promise<boolean> {
    const point = await this.pointAt(atMs, { branch, allowsGap: true });
    return point?.warnings.some((warning) => warning.includes('may have later writes')) === true;
  }

  #held(text: string, fromMs: number, toMs: number): boolean {
    return this.#history.some((one, at) => {
      const endMs = this.#history[at + 1]?.fromMs ?? Number.POSITIVE_INFINITY;
      return one.text === text && one.fromMs <= toMs + slackMs && endMs >= fromMs - slackMs;
    });
  }
}
