/** Counts the calls that a replica serves, and times them unless an embedded database does. */
import { compareBytes } from '../../base/index.js';
import { type CallMeter, type KindNumber, kinds } from '../../slo/index.js';
import { type KeyRange, readBy, reservedKeysStart, type StoreCursor } from '../../state/index.js';

export interface ServedCallMeterDeps {
  readonly calls: CallMeter;
  /** See NodeTelemetry. */
  readonly timedAt: 'replicas' | 'database';
}

export class ServedCallMeter {
  readonly #group: number;
  readonly #counter: CallMeter | undefined;
  readonly #timer: CallMeter | undefined;

  /** Calls to the metadata shard are the cluster's own, and are left out. */
  constructor(group: number, deps?: ServedCallMeterDeps) {
    this.#group = group;
    this.#counter = group === 0 ? undefined : deps?.calls;
    this.#timer = deps?.timedAt === 'replicas' ? this.#counter : undefined;
  }

  /** Counts a call as load of the shard only. */
  count(): void {
    this.#counter?.countShard(this.#group);
  }

  /** See CallMeter. */
  begin(kind: KindNumber): number {
    this.count();
    return this.#timer?.begin(kind) ?? 0;
  }

  end<T>(kind: KindNumber, beganMs: number, call: Promise<T>): Promise<T> {
    return this.#timer?.end(kind, beganMs, call) ?? call;
  }

  failed(error: unknown): void {
    this.#timer?.failed(error);
  }

  /** Each page is a call. Scans of Themis' own records are left out. */
  scanned({ gt, gte = gt }: KeyRange, cursor: StoreCursor): StoreCursor {
    if (gte !== undefined && compareBytes(gte, reservedKeysStart) >= 0) return cursor;
    return readBy(cursor, (count) =>
      this.end(kinds.scan, this.begin(kinds.scan), cursor.nextv(count)),
    );
  }
}
