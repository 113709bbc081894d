/** The public types of `db.commit`. */
import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { Lifetime, PlanGet } from '../../store/writes/index.ts';
import type { SignalOptions, Sublevel, WriteConditions } from '../level/index.ts';
import type { WriteEncodings } from './transaction.ts';

export interface CommitOptions extends SignalOptions, Pick<WriteConditions, 'lease'> {}

/** An operation on a key of the database, or of its `sublevel`. */
export type CommitKeyOperation<K = string, V = string> = WriteEncodings & { readonly key: K } & (
    | ({ readonly type: 'put'; readonly value: V } & Omit<WriteConditions, 'lease'> & Lifetime)
    | ({ readonly type: 'del' } & Omit<WriteConditions, 'lease'>)
    | { readonly type: 'check'; readonly ifVersion: number }
    | { readonly type: 'check'; readonly ifAbsent: true }
    | { readonly type: 'check'; readonly ifPresent: true }
    // `{ ifVersion: entry?.version, ifAbsent: !entry }` has a condition in either case.
    | { readonly type: 'check'; readonly ifVersion: number | undefined; readonly ifAbsent: boolean }
    | CommitIncrement
  );

/** `ttlMs` and `expiresMs` apply to a counter that is new or has no expiry. */
export interface CommitIncrement extends Lifetime {
  readonly type: 'increment';
  /** Default 1. */
  readonly by?: number;
  /** The commit is refused if the sum is below `min` or above `max`. `undefined` is refused. */
  readonly min?: number;
  readonly max?: number;
}

/** Key of the method by which a collection, a queue or a bucket of files joins a commit. */
export const commitPart = Symbol('commitPart');

/** A collection or a queue, with the type of its operations in `db.commit`. */
export interface CommitTarget<Operation> {
  /** For `db.commit` only. It checks and copies the operation at once. */
  [commitPart](operation: Operation): ModulePart | Promise<ModulePart>;
}

/** The operation of a collection or a queue. */
export interface ModulePart {
  /** The database or sublevel that has the keys. */
  readonly level: object;
  /** The stored key of the record or job. */
  readonly key: Uint8Array;
  /** Computes writes of stored keys, and throws a refusal. It may be called several times. */
  readonly writes: (get: PlanGet, clock: Pick<Clock, 'wallMs'>) => readonly TransactionOperation[];
}

/** Any operation of `db.commit`. That method checks keys and values by their targets. */
export type CommitOperation =
  | (CommitKeyOperation<unknown, unknown> & { readonly sublevel?: { readonly prefix: string } })
  | {
      readonly type: 'put' | 'del' | 'check';
      readonly collection: CommitTarget<never>;
      readonly [field: string]: unknown;
    }
  | {
      readonly type: 'add';
      readonly queue: CommitTarget<never>;
      readonly [field: string]: unknown;
    }
  | {
      readonly type: 'put' | 'copy' | 'rename' | 'del';
      readonly files: CommitTarget<never>;
      readonly [field: string]: unknown;
    };

/** The operation that fits the sublevel, collection or queue of a given one. */
export type OperationFor<Given, K, V> = Given extends {
  readonly collection: CommitTarget<infer Own>;
}
  ? Own
  : Given extends
        | { readonly queue: CommitTarget<infer Own> }
        | { readonly files: CommitTarget<infer Own> }
    ? Own
    : Given extends { readonly keyEncoding: string } | { readonly valueEncoding: string }
      ? unknown
      : Given extends { readonly sublevel: Sublevel<infer SubK, infer SubV> }
        ? CommitKeyOperation<SubK, SubV>
        : Given extends { readonly sublevel?: infer Named }
          ? unknown extends Named
            ? CommitKeyOperation<K, V>
            : unknown
          : CommitKeyOperation<K, V>;

/** The operations, each with the types of its sublevel, collection or queue. */
export type CheckedOperations<Given, K, V> = {
  readonly [At in keyof Given]: Given[At] & OperationFor<Given[At], K, V>;
};

export interface CommitResult<Operations = readonly CommitOperation[]> {
  /** At the index of each increment, the value of its counter after it. */
  readonly sums: {
    -readonly [At in keyof Operations]: Operations[At] extends infer One
      ? One extends { readonly type: 'increment' }
        ? number
        : undefined
      : never;
  };
}
