/** Calls between nodes about the fragments of large values: both ends. */

import {
  type BodyReader,
  bytes,
  type Codec,
  fields,
  flag,
  lastBytes,
  listOf,
  nothing,
  varint,
} from '../../runtime/codec/index.js';
import { limits } from '../../runtime/config/index.js';
import type { FragmentNode, RepairFence, ServedFragments } from '../../store/contract/index.js';
import { type CallTable, type Handlers, servedCalls } from '../frames/index.js';
import { methods } from './calls.js';

/** All but those that carry a fragment. */
export type FragmentCalls = Pick<
  FragmentNode,
  'find' | 'verify' | 'hasSnapshot' | 'drop' | 'remove'
>;

export const fragmentName = fields({ blob: varint, stripe: varint, number: varint });
const blobExtents = listOf(fields({ blob: varint, stripes: varint, width: varint }));
/** A node deletes at most `surveyBatch` values in one call; a survey finds the others. */
const removed: typeof blobExtents = {
  write: blobExtents.write,
  read: (body) => blobExtents.read(body).slice(0, limits.surveyBatch),
};
const fence: Codec<RepairFence> = fields({ group: varint, ballot: varint });

/** The last argument; callers that repair nothing leave it out. */
const anyFence: Codec<RepairFence | undefined> = {
  write: (body, value) => {
    if (value !== undefined) fence.write(body, value);
  },
  read: (body) => (body.left === 0 ? undefined : fence.read(body)),
};

export const fragmentCalls: CallTable<FragmentCalls> = {
  find: { method: methods.findFragments, takes: [listOf(bytes), anyFence], gives: listOf(bytes) },
  verify: { method: methods.verifyFragments, takes: [varint, varint, lastBytes], gives: varint },
  hasSnapshot: { method: methods.hasSnapshot, takes: [varint], gives: flag },
  drop: { method: methods.dropFragment, takes: [fragmentName, fence], gives: nothing },
  remove: { method: methods.removeFragments, takes: [removed], gives: nothing },
};

export function fragmentHandlers(fragments: () => ServedFragments): Handlers {
  return {
    ...servedCalls(fragmentCalls, fragments),
    [methods.appendFragment]: (body) => fragments().arrived(fragmentName.read(body), body.rest()),
    [methods.readFragment]: (body: BodyReader) => {
      const name = fragmentName.read(body);
      return fragments().copied({ ...name, digest: body.varint() }, body.varint());
    },
  };
}
