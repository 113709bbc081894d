/**
 * Compute tasks for fragments received from other nodes: verify them in the slab, and reconstruct
 * the wanted ones.
 */
import { assert, must } from '../../runtime/base/index.ts';
import { type ExpectedFragment, type FragmentHeader, judgeFragment } from '../device/index.ts';
import { type BufferedStripe, makeWanted } from './rebuild-stripes.ts';
import { fragmentLength, strideOf } from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

/** `wanted` must be empty unless `data` fragments are present. */
export interface JoinArgument extends BufferedStripe {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** Fragments in the slot. */
  readonly present: readonly number[];
}

/** Present fragments that do not match the manifest. If empty, all wanted ones are in the slot. */
export type JoinResult = readonly { readonly number: number; readonly why: string }[];

export function joinStripe(argument: JoinArgument, context: TaskContext): JoinResult {
  const { offset, blob, stripe, length, digests, present, wanted, clusterId, data } = argument;
  const { kernel } = context;
  const slab = context.slabOf(argument.slab);
  const stride = strideOf(fragmentLength(argument, length));
  const headers: FragmentHeader[] = [];
  const wrong = present.flatMap((number) => {
    const digest = must(digests[number], 'a digest for each fragment');
    const found = { bytes: slab.bytes, at: offset + number * stride, length: stride };
    const check = judgeFragment({ kernel, clusterId }, found, { blob, stripe, number, digest });
    if (check.kind !== 'ok') return [{ number, why: check.why }];
    headers.push(check.header);
    return [];
  });
  if (wrong.length > 0 || wanted.length === 0) return wrong;
  assert(present.length >= data, 'as many fragments as the code needs');
  const header = must(headers[0], 'a sound fragment has a header');
  const bits = present.reduce((mask, number) => mask | (1n << BigInt(number)), 0n);
  const differing = makeWanted(argument, bits, header, slab, context);
  assert(differing === null, 'a fragment rebuilt from sound ones matches the manifest');
  return [];
}

export interface CheckArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  readonly at: number;
  readonly bytes: number;
  readonly expected: ExpectedFragment;
}

/** The defect of the fragment in the slab, or null if it is the expected one. */
export function checkArrived(argument: CheckArgument, context: TaskContext): string | null {
  const { at, bytes: length, expected, clusterId } = argument;
  const { bytes } = context.slabOf(argument.slab);
  const { kernel } = context;
  const check = judgeFragment({ kernel, clusterId }, { bytes, at, length }, expected);
  return check.kind === 'ok' ? null : check.why;
}
