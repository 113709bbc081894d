/** Counts the calls that a replica serves, and times them unless an embedded database does. */
import { compareBytes, type KeyRange } from '../../../runtime/base/index.ts';
import {
  type CallMeter,
  endsCall,
  type KindNumber,
  kinds,
  type SampledKeys,
  untimed,
} from '../../../runtime/slo/index.ts';
import {
  isUserRead,
  isUserScan,
  readThrough,
  type StoreCursor,
} from '../../../storage/state/index.ts';

export interface ServedCallMeterDeps {
  readonly calls: CallMeter;
  /** See NodeTelemetry. */
  readonly timedAt: 'replicas' | 'database';
}

export class ServedCallMeter {
  readonly #group: number;
  readonly #counter: CallMeter | undefined;
  readonly #timer: CallMeter | undefined;

  /** Calls to the metadata shard are internal, and are not counted. */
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

  /** The client whose call is being started. */
  get client(): string | null {
    return this.#timer?.client ?? null;
  }

  end<T>(kind: KindNumber, beganMs: number, call: Promise<T>, keys?: SampledKeys): Promise<T> {
    this.count();
    return this.#timed(kind, beganMs, call, keys, this.client);
  }

  #timed<T>(
    kind: KindNumber,
    beganMs: number,
    call: Promise<T>,
    keys: SampledKeys | undefined,
    client: string | null,
  ): Promise<T> {
    const subject = beganMs === untimed ? undefined : { keys, client, shard: this.#group };
    return this.#timer?.endAttempt(kind, beganMs, call, undefined, subject) ?? call;
  }

  /** Times a transaction's read. `transactionShard` has already counted it as load. */
  tracked<T>(keys: readonly Uint8Array[], read: () => Promise<T>): Promise<T> {
    if (this.#timer === undefined || !isUserRead(keys)) return read();
    return this.#timed(kinds.read, this.begin(kinds.read), read(), keys, this.client);
  }

  /** Counts a clear without timing it, because its duration depends on its range. */
  cleared<T>(call: Promise<T>): Promise<T> {
    return this.end(kinds.write, untimed, call);
  }

  /** Replaces `end` for a call that has thrown synchronously. */
  refused(kind: KindNumber, error: unknown): void {
    if (endsCall(kind, error)) this.count();
    this.#timer?.refusedAttempt(kind, error);
  }

  /** Counts each page as a call. */
  scanned(range: KeyRange, cursor: StoreCursor, client = this.client): StoreCursor {
    if (!isUserScan(range)) return cursor;
    return readThrough(cursor, (read) => this.paged(range, read, client));
  }

  /** Counts one page. A range of one key is a value stream, and counts as a read. */
  paged<T>(range: KeyRange, read: () => Promise<T>, client = this.client): Promise<T> {
    if (!isUserScan(range)) return read();
    const { gte, lte } = range;
    const isOneKey = gte !== undefined && lte !== undefined && compareBytes(gte, lte) === 0;
    const kind = isOneKey ? kinds.read : kinds.scan;
    this.count();
    return this.#timed(kind, this.begin(kind), read(), gte ?? range.gt, client);
  }
}
