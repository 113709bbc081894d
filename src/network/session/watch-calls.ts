/** The arguments and answers of a follower's calls. */

import { keySpan } from '../../protocols/transaction/index.js';
import { fields, listOf, varint } from '../../runtime/codec/index.js';
import type { FollowedPage, SpanEdit } from '../../store/contract/index.js';
import { changePage } from './calls.js';

export const spanEdit = fields<SpanEdit>({
  removed: listOf(varint),
  added: listOf(fields({ number: varint, span: keySpan })),
});

export const followedPage = fields<FollowedPage>({ after: varint, page: changePage });
