/** The keys, ranges and leases in the requests of gRPC, for the check of confined clients. */
import type { CallTarget } from '../session/index.ts';
import type {
  BatchRequest,
  ScanRequest,
  ShardingServiceCommitRequest,
} from './generated/themis/v1/sharding.ts';

/** Lists the targets of a decoded request. The answer must show nothing but those targets. */
export type RequestTargets = (request: never) => readonly CallTarget[];

type KeyedRequest = { readonly key: Uint8Array };

export const ofKey = ({ key }: KeyedRequest): CallTarget[] => [{ kind: 'key', key }];

export const ofDeleted = ({ key }: KeyedRequest): CallTarget[] => [
  { kind: 'key', key, use: 'delete' },
];

export function ofKeys({ keys }: { readonly keys: readonly Uint8Array[] }): CallTarget[] {
  return keys.flatMap((key) => ofKey({ key }));
}

/** An empty bound means unbounded, and is in no sublevel. */
export function ofRange({ range }: Pick<ScanRequest, 'range'>): CallTarget[] {
  const bounds = {
    ...(range?.start.length && { gte: range.start }),
    ...(range?.end.length && { lt: range.end }),
  };
  return [{ kind: 'range', range: bounds }];
}

export function ofBatch({ operations }: Pick<BatchRequest, 'operations'>): CallTarget[] {
  return operations.flatMap(({ operation }) => {
    // The handler refuses an empty operation.
    if (operation === undefined) return [];
    return operation.$case === 'delete'
      ? ofDeleted({ key: operation.value })
      : ofKey(operation.value);
  });
}

export function ofWrite(
  request: Pick<BatchRequest, 'operations'> & { readonly conditions: readonly KeyedRequest[] },
): CallTarget[] {
  return withConditions(ofBatch(request), request.conditions);
}

export function ofCommit({
  operations,
}: Pick<ShardingServiceCommitRequest, 'operations'>): CallTarget[] {
  const written: CallTarget[] = [];
  const checks: KeyedRequest[] = [];
  for (const { operation } of operations) {
    if (operation === undefined) continue;
    if (operation.$case === 'check') checks.push(operation.value);
    else if (operation.$case === 'delete') written.push(...ofDeleted({ key: operation.value }));
    else written.push(...ofKey(operation.value));
  }
  return withConditions(written, checks);
}

function withConditions(written: CallTarget[], conditions: readonly KeyedRequest[]): CallTarget[] {
  // Without writes, the record of an idempotency key is written for the first condition.
  const use = written.length > 0 && ({ use: 'read' } as const);
  return [...written, ...conditions.map(({ key }) => ({ kind: 'key', key, ...use }) as const)];
}

export const ofName = ({ name }: { readonly name: unknown }): CallTarget[] => [
  { kind: 'lease', name },
];

export function ofLease({ lease }: { readonly lease?: { readonly name: string } }): CallTarget[] {
  return ofName({ name: lease?.name });
}

export function ofFencedWrite(
  request: Parameters<typeof ofWrite>[0] & Parameters<typeof ofLease>[0],
): CallTarget[] {
  return [...ofLease(request), ...ofWrite(request)];
}

export function ofFencedCommit(
  request: Parameters<typeof ofCommit>[0] & Parameters<typeof ofLease>[0],
): CallTarget[] {
  return [...ofLease(request), ...ofCommit(request)];
}

/** For a method whose answer shows no data, or whose handler filters it. */
export const none = (): CallTarget[] => [];
