/** The map and the counts of a run. They are saved in its folder, for the process after a kill. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import type { Change, Versions } from './entries.ts';
import { type Counts, newCounts, type Plan } from './plan.ts';

export class Progress {
  readonly plan: Plan;
  /** For the form `nodes`. */
  readonly addresses: readonly string[];
  readonly versions: Versions;
  /** The same for the records of orders.ts, by their id. */
  readonly orders: number[];
  /** The values of the counters, by their number. */
  readonly counters = new Map<number, number>();
  readonly counts: Counts = newCounts();
  lastVersion = 0;
  /** The batch that was sent last before a kill. */
  inDoubt: readonly Change[] = [];

  constructor(plan: Plan, addresses: readonly string[]) {
    this.plan = plan;
    this.addresses = addresses;
    this.versions = new Uint32Array(plan.keys);
    this.orders = new Array(Math.ceil(plan.keys / 20)).fill(0);
  }

  static load(folder: string): Progress {
    const saved: Progress = deserialize(readFileSync(join(folder, 'progress')));
    return Object.assign(new Progress(saved.plan, saved.addresses), saved);
  }

  save(folder: string): void {
    writeFileSync(join(folder, 'progress'), serialize(this));
  }

  /** The number of lives that have ended. */
  get lives(): number {
    return this.counts.closes + this.counts.kills;
  }

  apply(changes: readonly Change[]): void {
    for (const [index, version] of changes) this.versions[index] = version;
  }
}
