/**
 * The bodies of the messages `rangeQuery` and `rangeAnswer`.
 *
 *   | kind u8 | the fields of that kind |
 *
 * Kinds count from 1. Kinds and fields have the order of the codecs below.
 */
import { invalidMessage } from '../../../runtime/base/index.ts';
import { bytes, fields, kindsOf, listOf, varint } from '../../../runtime/codec/index.ts';
import {
  type RangeSummary,
  type RepairPage,
  rangePageCodec,
  rangeSummaryCodec,
  type StoredRange,
} from '../../../storage/state/index.ts';

export type RangeQuery =
  | { readonly kind: 'doubts' }
  /** Asks for a page of `index` or a later one. */
  | { readonly kind: 'page'; readonly index: number; readonly summary: RangeSummary };

export type RangeAnswer =
  /** The state is closed for a repair, or cannot give this page yet. */
  | { readonly kind: 'busy' }
  /** The replica waits for a whole copy. */
  | { readonly kind: 'stateless' }
  /** It can give all keys outside `ranges` at `index`, which is 0 while it can give none. */
  | { readonly kind: 'doubts'; readonly index: number; readonly ranges: readonly StoredRange[] }
  | { readonly kind: 'page'; readonly page: RepairPage };

const unknownKind = (kind: number) => invalidMessage('A message', `its kind ${kind} is unknown`);

export const rangeQueryCodec = kindsOf<RangeQuery>(
  { doubts: {}, page: { index: varint, summary: rangeSummaryCodec } },
  1,
  unknownKind,
);

export const rangeAnswerCodec = kindsOf<RangeAnswer>(
  {
    busy: {},
    stateless: {},
    doubts: { index: varint, ranges: listOf(fields<StoredRange>({ from: bytes, to: bytes })) },
    page: { page: rangePageCodec },
  },
  1,
  unknownKind,
);
