/**
 * The router's fallbacks for nodes of earlier feature levels, which refuse newer calls with
 * THEMIS_CALL_UNKNOWN. A node of level 0 coordinates no commit and no cut, tracks no reads, and
 * does not report where a split shard began. One of level 1 scans shard by shard.
 * network/session/legacy has the fallbacks of single calls.
 */
import {
  commitProtocols,
  type KeySpan,
  likelyShare,
  type ValueRead,
  type VersionedReads,
  type VersionRead,
} from '../../protocols/transaction/index.js';
import { isThemisError, must, ThemisError } from '../../runtime/base/index.js';
import {
  type OpenedRanges,
  openRanges,
  orIfUnknown,
  type RangesRequest,
  type ShardService,
  type TransactionCommit,
} from '../../store/contract/index.js';
import { shardSplit } from '../../store/watch/index.js';
import { partAt } from './coordinated-commit.js';
import type { Route } from './shard-route.js';

/** Whether the node runs an earlier release, which lacks the call. */
export function isUnknownCall(error: unknown): boolean {
  return isThemisError(error, 'THEMIS_CALL_UNKNOWN');
}

/** Commits from this process if the home node coordinates no commit; rethrows another `error`. */
export function commitFromClient(
  error: unknown,
  { name, protocol, parts, onVersion }: TransactionCommit,
  routeTo: (shard: number) => Route,
): Promise<void> {
  if (!isUnknownCall(error)) throw error;
  if (onVersion !== undefined) throw cannotReturnVersion();
  if (parts.some(({ operations }) => operations[0]?.type === 'blob')) throw cannotRestore();
  const [home, ...others] = parts.map((part) => partAt(part, routeTo));
  const commit = { name, home: must(home, 'a commit has a part'), others };
  if (others.length > 0) return commitProtocols[protocol].commit(commit);
  return commitProtocols['two-phase'].commit(commit).catch(adviseOnSize);
}

function cannotReturnVersion(): ThemisError {
  const message =
    'A node runs an earlier Themis, which cannot return the version of a write; nothing was ' +
    'written. Upgrade it, or use put and getEntry.';
  return new ThemisError('THEMIS_CALL_UNKNOWN', message);
}

function cannotRestore(): ThemisError {
  const message =
    'A node runs an earlier Themis, which cannot restore this large value. Upgrade it.';
  return new ThemisError('THEMIS_CALL_UNKNOWN', message);
}

/** In a commit from the client, even the large values of a single shard go into its log. */
function adviseOnSize(error: unknown): never {
  if (!isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) throw error;
  const message =
    `${error.message} Nothing was written. A node runs an earlier Themis, where a transaction or ` +
    'conditional write must fit a log file: write large values with a plain put, or upgrade it.';
  throw new ThemisError(error.code, message, error);
}

/** Opens ranges in one call to the node of `services`, or else in one call for each shard. */
export function openRangesAt(
  services: readonly ShardService[],
  request: RangesRequest,
): Promise<OpenedRanges> {
  const opened = must(services[0]?.openRanges?.(request), 'a client has only remote nodes');
  return orIfUnknown(opened, () => {
    const { range, leadsAll, shards } = request;
    const count = likelyShare(request.count, shards.length);
    const common = { range, count, isOnlyShard: leadsAll && shards.length === 1, confirms: true };
    return openRanges(
      services.map((service, at) => {
        return { service, request: { ...common, since: shards[at]?.since ?? null } };
      }),
    );
  });
}

/** Rethrows the failure of `origin`. A watch cannot follow a split without it, and ends. */
export function withoutOrigin(error: unknown): never {
  throw isUnknownCall(error) ? shardSplit(error) : error;
}

/** An attempt's reads of a shard whose leader does not track them: it compares their versions. */
export class UntrackedReads {
  readonly #keys: VersionRead[] = [];
  /** The oldest version at which a range was read. */
  #rangesVersion = Number.MAX_SAFE_INTEGER;

  add(keys: readonly Uint8Array[], values: readonly ValueRead[]): void {
    for (const [at, key] of keys.entries()) {
      this.#keys.push({ key, version: values[at]?.version ?? 0 });
    }
  }

  held(version: number): void {
    this.#rangesVersion = Math.min(this.#rangesVersion, version);
  }

  unchanged(spans: readonly KeySpan[]): VersionedReads {
    const ranges = spans.map((span) => ({ span, version: this.#rangesVersion }));
    return { keys: this.#keys, ranges, tracked: null };
  }
}
