/** Arguments in JSON whose handlers rely on their shape. */
import type { PartsWanted } from '../../../protocols/transaction/index.ts';
import { type Codec, isCount, json } from '../../../runtime/codec/index.ts';
import type { ComparisonRequest } from '../../../store/contract/index.ts';
import { checked } from './codecs.ts';

type SentFields = Readonly<Record<string, unknown>>;

/** Unknown fields pass, because a newer release may add some. */
function checkedJson<T>(what: string, isValid: (sent: SentFields) => boolean): Codec<T> {
  return checked(json<T>(), (sent) => isValid(Object(sent)), `${what} is malformed.`);
}

export const partsWanted = checkedJson<PartsWanted>('The request for transactions', (sent) => {
  return 'id' in sent ? typeof sent['id'] === 'string' : isCount(sent['after']);
});

export const comparisonRequest = checkedJson<ComparisonRequest>(
  'The request of a comparison',
  ({ kind, group, id, index, query }) => {
    if (!isCount(group)) return false;
    if (kind === 'rebuild') return isCount(index);
    if (kind === 'digest') return isCount(id);
    if (kind !== 'expect') return kind === 'pass';
    const { from, listsKeys } = Object(query);
    return isCount(id) && typeof from === 'string' && typeof listsKeys === 'boolean';
  },
);
