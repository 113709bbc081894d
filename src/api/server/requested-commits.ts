/** The commits and increments of gRPC clients. They have the rules of `db.commit`, by its plan. */
import { createHash } from 'node:crypto';
import type { RequestedOperation, ShardingHandlers } from '../../network/rpc/index.ts';
import { checkHolders, type Fence } from '../../protocols/leases/index.ts';
import type { Attempt, TransactionOperation } from '../../protocols/transaction/index.ts';
import { bufferOf, malformed, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { DataStore, PublicStore } from '../../store/contract/index.ts';
import {
  type CommandOutcome,
  checkKey,
  checkTtl,
  decideCommands,
  runOwnTransaction,
} from '../../store/writes/index.ts';
import { type CommitKeyPart, CommitPlan, checkBounds } from '../database/index.ts';
import { checkAmount, Increments } from '../level/index.ts';
import { checkIdempotencyKey, recordKeyOf, reusedKey } from './idempotent-write.ts';
import { checkCount, checkedKey, checkWrite } from './requested-writes.ts';

export interface RequestedCommit {
  readonly operations: readonly RequestedOperation[];
  readonly idempotencyKey?: string | undefined;
}

/** The fields of any operation. */
interface RequestedFields {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  readonly version?: number;
  readonly ttlMs?: number;
  readonly by?: number | undefined;
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

interface RecordedCommit {
  readonly plan: CommitPlan<CommitKeyPart>;
  readonly fences: readonly Fence[];
  readonly idempotencyKey: string;
  /** Begins the value of the record, and ends with a space. The sums follow it, with commas. */
  readonly request: string;
}

/** Throws the errors of `db.commit`, and THEMIS_MESSAGE_INVALID. */
export async function commitRequested(
  store: Pick<PublicStore, 'commands' | 'arbitration' | 'transactions'>,
  { operations, idempotencyKey }: RequestedCommit,
  clock: Clock,
  fences: readonly Fence[] = [],
): Promise<{ sums: number[] }> {
  const parts = operations.map(partOf);
  const reads = parts.filter(({ type }) => type === 'check' || type === 'increment');
  checkCount('checks and increments', reads.length);
  const plan = new CommitPlan(parts, fences, clock);
  if (idempotencyKey !== undefined) checkIdempotencyKey(idempotencyKey);
  if (idempotencyKey !== undefined && parts.length > 0) {
    const request = `commit ${digestOf(parts)} `;
    return { sums: await commitOnce(store, { plan, fences, idempotencyKey, request }, clock) };
  }
  await checkHolders(store.arbitration, fences);
  return { sums: sumsOf(plan, await store.commands.run({ plan: plan.plan })) };
}

/** Calls `store` for each request. */
export function incrementHandler(
  store: () => DataStore,
  clock: Clock,
): ShardingHandlers['increment'] {
  const ofStores = new WeakMap<DataStore, Increments>();
  return async ({ idempotencyKey, ...value }) => {
    const part = partOf({ operation: { $case: 'increment', value } });
    const own = store();
    if (idempotencyKey === undefined) {
      const increments = ofStores.getOrInsertComputed(own, () => new Increments(own, clock));
      return { value: await increments.add(part) };
    }
    checkIdempotencyKey(idempotencyKey);
    const plan = new CommitPlan([part], [], clock);
    const request = `increment ${part.by} ${value.ttlMs} `;
    const [sum] = await commitOnce(own, { plan, fences: [], idempotencyKey, request }, clock);
    return { value: must(sum, 'an increment has a sum') };
  };
}

function partOf({ operation }: RequestedOperation): CommitKeyPart {
  if (operation === undefined) throw malformed('An operation of the commit is empty.');
  const { $case, value: fields } = operation;
  const given: RequestedFields = $case === 'delete' ? { key: fields } : fields;
  const { value, version = null, by = 1, min = -Infinity, max = Infinity } = given;
  // A copy, so that a waiting increment does not keep the request's buffer.
  const key = Buffer.from(checkedKey(given.key));
  // 0 means no expiry.
  const ttlMs = given.ttlMs || undefined;
  checkKey(key);
  if ($case === 'put' || $case === 'increment') checkWrite(key, value);
  checkAmount(by);
  checkBounds({ min, max }, min, max);
  checkTtl(ttlMs);
  const type = $case === 'delete' ? 'del' : $case;
  return { type, key, value, version, ttlMs, isDefaultTtl: false, by, min, max };
}

/** Throws the refusal. */
function sumsOf(plan: CommitPlan<CommitKeyPart>, outcome: CommandOutcome): number[] {
  return plan.result(outcome).sums.filter((sum) => sum !== undefined);
}

/**
 * Commits a record with the operations, as idempotent-write.ts does. It is a transaction, because
 * the record holds the sums for a repeat. The record is looked up before the lease, which may have
 * ended since the first call.
 */
async function commitOnce(
  { transactions, arbitration }: Pick<PublicStore, 'arbitration' | 'transactions'>,
  { plan, fences, idempotencyKey, request }: RecordedCommit,
  clock: Clock,
): Promise<number[]> {
  // A confined client may have only the right to read the key of a check.
  const first = plan.parts.find(({ type }) => type !== 'check') ?? plan.parts[0];
  const key = recordKeyOf(bufferOf(must(first, 'it has operations').key), idempotencyKey);
  const expiresMs = clock.wallMs() + limits.idempotencyMs;
  let writes: TransactionOperation[] = [];
  // A refusal is thrown after the commit, because only the commit validates the reads.
  const run = async (attempt: Attempt): Promise<string | CommandOutcome> => {
    writes = [];
    const [record, decided] = await Promise.all([
      attempt.get(key),
      decideCommands(attempt, [plan.plan]),
    ]);
    if (record !== undefined) return record.toString('latin1');
    await checkHolders(arbitration, fences);
    const outcome = must(decided.outcomes[0], 'a command has an outcome');
    if (outcome.kind !== 'written') return outcome;
    const value = Buffer.from(`${request}${outcome.sums.join(',')}`);
    writes = [...decided.operations, { type: 'put', key, value, expiresMs }];
    return outcome;
  };
  const commit = (attempt: Attempt) => attempt.commit(writes);
  const found = await runOwnTransaction(transactions, { run, commit });
  if (typeof found !== 'string') return sumsOf(plan, found);
  if (!found.startsWith(request)) throw reusedKey();
  return found === request ? [] : found.slice(request.length).split(',').map(Number);
}

function digestOf(parts: readonly CommitKeyPart[]): string {
  const hash = createHash('sha256');
  for (const { type, key, value, version, ttlMs, by, min, max } of parts) {
    hash.update(`${[type, version, ttlMs, by, min, max, key.length, value?.length]}:`).update(key);
    if (value !== undefined) hash.update(value);
  }
  return hash.digest('base64');
}
