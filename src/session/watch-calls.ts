/** The arguments and answers of a follower's calls. */
import { fields, listOf, varint } from '../frames/index.js';
import type { FollowedPage, SpanEdit } from '../shard/index.js';
import { keySpan } from '../transaction/index.js';
import { changePage } from './calls.js';

export const spanEdit = fields<SpanEdit>({
  removed: listOf(varint),
  added: listOf(fields({ number: varint, span: keySpan })),
});

export const followedPage = fields<FollowedPage>({ after: varint, page: changePage });
