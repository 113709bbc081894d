/** The records of clients (api-client.ts) and of watches, as plain JSON, and the verdict on them. */

import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import {
  type Anomaly,
  anomaly,
  type CheckedIsolation,
  findAnomalies,
  type RecordedTransaction,
} from '../../checker/index.ts';

/** A later record with the same `process` and `id` replaces this one. */
interface ListCall extends Omit<RecordedTransaction, 'returnedAt'> {
  readonly kind: 'call';
  readonly id: number;
  readonly call: string;
  readonly returnedAt: number | null;
  /** Moving lists that the call found under both of their keys. */
  readonly torn: readonly string[];
}

export type ClientRecord =
  | ListCall
  | { readonly kind: 'transfer' }
  | {
      readonly kind: 'audit';
      readonly call: string;
      readonly balances: readonly (readonly [account: string, balance: string])[];
    }
  | {
      readonly kind: 'failure';
      readonly call: string;
      readonly code: string | null;
      readonly text: string;
    };

export function isolationOf(protocol: ProtocolName): CheckedIsolation {
  return protocol === 'percolator' ? 'snapshot' : 'serializable';
}

export function callsOf(observations: readonly ClientRecord[]) {
  const calls = new Map<string, Omit<ListCall, 'returnedAt'> & RecordedTransaction>();
  for (const one of observations) {
    if (one.kind !== 'call') continue;
    const returnedAt = one.returnedAt ?? Number.POSITIVE_INFINITY;
    calls.set(`${one.process} ${one.id}`, { ...one, returnedAt });
  }
  return [...calls.values()];
}

/** Anomalies against strict serializability; `forbiddenOf` drops those that a level allows. */
export function judge(observations: readonly ClientRecord[]): Anomaly[] {
  const calls = callsOf(observations);
  const torn = calls.flatMap((call) => {
    return call.torn.map((list) => anomaly('torn', `${list} is under both of its keys`, [call]));
  });
  return [...torn, ...findAnomalies(calls), ...observations.flatMap(judgeOne)];
}

function judgeOne(one: ClientRecord): Anomaly[] {
  if (one.kind === 'failure' && (one.code === null || one.code === 'THEMIS_ASSERTION')) {
    return [anomaly('error', `${one.call} failed with ${one.text}`, [])];
  }
  if (one.kind !== 'audit') return [];
  const sum = one.balances.reduce((total, [, balance]) => total + Number(balance), 0);
  const seen = one.balances.map(([account, balance]) => `${account}=${balance}`).join(' ');
  return sum === 0 ? [] : [anomaly('invariant', `${one.call} found a sum of ${sum}: ${seen}`, [])];
}
