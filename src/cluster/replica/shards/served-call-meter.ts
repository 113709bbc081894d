/** Counts the calls that a replica serves, and times them unless an embedded database does. */
import { compareBytes } from '../../../runtime/base/index.js';
import {
  type CallMeter,
  endsCall,
  type KindNumber,
  kinds,
  untimed,
} from '../../../runtime/slo/index.js';
import {
  isUserRead,
  isUserScan,
  type KeyRange,
  readBy,
  type StoreCursor,
} from '../../../storage/state/index.js';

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

  /** See CallMeter. A router may send one call several times. */
  begin(kind: KindNumber): number {
    return this.#timer?.beginAttempt(kind) ?? untimed;
  }

  end<T>(kind: KindNumber, beganMs: number, call: Promise<T>): Promise<T> {
    this.count();
    return this.#timer?.endAttempt(kind, beganMs, call) ?? call;
  }

  /** A read of a transaction, which counts as load of the shard by itself. */
  tracked<T>(keys: readonly Uint8Array[], read: () => Promise<T>): Promise<T> {
    if (this.#timer === undefined || !isUserRead(keys)) return read();
    return this.#timer.endAttempt(kinds.read, this.begin(kinds.read), read());
  }

  /** Its time depends on its range. */
  cleared<T>(call: Promise<T>): Promise<T> {
    return this.end(kinds.write, untimed, call);
  }

  /** In the place of `end`, for a call that has thrown. */
  refused(kind: KindNumber, error: unknown): void {
    if (endsCall(kind, error)) this.count();
    this.#timer?.refusedAttempt(kind, error);
  }

  /** Each page is a call; a stream reads its key by a cursor. */
  scanned(range: KeyRange, cursor: StoreCursor): StoreCursor {
    if (!isUserScan(range)) return cursor;
    const { gte, lte } = range;
    const isOneKey = gte !== undefined && lte !== undefined && compareBytes(gte, lte) === 0;
    const kind = isOneKey ? kinds.read : kinds.scan;
    return readBy(cursor, (count) => this.end(kind, this.begin(kind), cursor.nextv(count)));
  }
}
