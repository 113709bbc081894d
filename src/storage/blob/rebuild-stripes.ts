/**
 * Compute tasks of repair: rebuild fragments of many stripes, and read back written fragments.
 *
 *   sources of all stripes, in long reads -> verified -> the wanted ones computed -> sealed
 *
 * Invariant: only verified bytes are used, and a rebuilt fragment has the digest in the manifest or
 * is reported as inconsistent.
 */
import { assert, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Slab } from '../../runtime/kernel/index.ts';
import {
  type FragmentHeader,
  type FragmentRead,
  type PlacedFragment,
  sealFragment,
  type WrittenFragment,
} from '../device/index.ts';
import type { FragmentFinding } from './read-pieces.ts';
import type { StripeToCheck } from './scrub-stripe.ts';
import { fragmentLength, type StripeInSlot, strideOf } from './stripe-layout.ts';
import type { PostedSlab, TaskContext } from './task-context.ts';

/** Its slot holds the whole stripe, headers included. */
export interface BufferedStripe extends StripeInSlot {
  /** For each fragment, from the manifest. */
  readonly digests: readonly number[];
  /** Fragments to rebuild. */
  readonly wanted: readonly number[];
}

export interface StripeToRebuild extends BufferedStripe {
  /**
   * For each fragment: an index into the argument's paths, or -1 for one that is not to be read.
   */
  readonly paths: readonly number[];
  /** For each fragment: where its header begins in that file. */
  readonly offsets: readonly number[];
}

export interface RebuildArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** Volume files. */
  readonly paths: readonly string[];
  readonly stripes: readonly StripeToRebuild[];
}

export interface PlannedStripe {
  readonly stripe: StripeToCheck;
  readonly wanted: readonly number[];
}

/** Sends each path once, because the cost of a message to a thread grows with its size. */
export function stripesToRebuild(
  planned: readonly PlannedStripe[],
): Pick<RebuildArgument, 'paths' | 'stripes'> {
  const paths: string[] = [];
  const indexOf = (path: string): number => {
    const index = paths.indexOf(path);
    return index < 0 ? paths.push(path) - 1 : index;
  };
  const stripes = planned.map(({ stripe: whole, wanted }): StripeToRebuild => {
    const { offset, blob, stripe, data, parity, length, places } = whole;
    const readable = places.map((place, number) => (wanted.includes(number) ? null : place));
    const where = {
      paths: readable.map((place) => (place === null ? -1 : indexOf(place.path))),
      offsets: readable.map((place) => place?.offset ?? 0),
    };
    const digests = Array.from(whole.digests);
    return { offset, blob, stripe, data, parity, length, digests, wanted, ...where };
  });
  return { paths, stripes };
}

export type StripeRebuild = {
  readonly findings: readonly FragmentFinding[];
  /** Bytes that were read. */
  readonly bytes: number;
} & (
  | { readonly kind: 'rebuilt' }
  /** Too few sound fragments are left. */
  | { readonly kind: 'lost' }
  /** A computed fragment does not match the manifest; nothing may be written. */
  | { readonly kind: 'inconsistent'; readonly number: number }
);

/**
 * Rebuilds and seals the wanted fragments in their slots. Results are in the order of the stripes.
 */
export function rebuildStripes(argument: RebuildArgument, context: TaskContext): StripeRebuild[] {
  const slab = context.slabOf(argument.slab);
  const reader = context.readerOf(argument.clusterId);
  const rebuilds = argument.stripes.map((stripe) => new StripeSources(stripe));
  for (;;) {
    const asked = rebuilds.flatMap((one) => one.ask().map((number) => ({ one, number })));
    if (asked.length === 0) break;
    const fragments = asked.map(({ one, number }) => one.placed(number, argument.paths));
    const checks = reader.checkMany(fragments, slab.bytes);
    for (const [i, { one, number }] of asked.entries()) {
      const check = must(checks[i], 'a result for each fragment');
      if (check.kind === 'ok') one.found(number, check.header);
      else one.findings.push({ number, ...check });
    }
  }
  return rebuilds.map((sources) => rebuild(sources, slab, context));
}

/** Reads just enough sound fragments to decode a stripe, each into its position in the slot. */
class StripeSources {
  readonly stripe: StripeToRebuild;
  readonly findings: FragmentFinding[] = [];
  /** The header of any verified fragment; null until there is one. */
  header: FragmentHeader | null = null;
  /** A bit for each verified fragment. */
  present = 0n;
  count = 0;
  asked = 0;
  readonly stride: number;
  /**
   * Readable fragments, ordered by path, so that many stripes read adjacent parts of one volume.
   */
  readonly #order: readonly number[];

  constructor(stripe: StripeToRebuild) {
    assert(stripe.parity > 0, 'a stripe to rebuild has parity');
    this.stripe = stripe;
    this.stride = strideOf(fragmentLength(stripe, stripe.length));
    const pathOf = (number: number): number => must(stripe.paths[number], 'a path for each');
    const there = [...stripe.paths.keys()].filter((number) => pathOf(number) >= 0);
    this.#order = there.sort((a, b) => pathOf(a) - pathOf(b));
  }

  /** Fragments to read next: as many as are missing, or none when there are too few. */
  ask(): readonly number[] {
    const lacking = this.stripe.data - this.count;
    const next = this.#order.slice(this.asked, this.asked + lacking);
    if (next.length < lacking) return [];
    this.asked += next.length;
    return next;
  }

  placed(number: number, paths: readonly string[]): PlacedFragment {
    const { offset, blob, stripe, digests } = this.stripe;
    const path = must(paths[this.stripe.paths[number] ?? -1], 'the path is one of the argument');
    const start = must(this.stripe.offsets[number], 'an offset for each fragment');
    const digest = must(digests[number], 'a digest for each fragment');
    return {
      place: { path, offset: start, bytes: this.stride },
      expected: { blob, stripe, number, digest },
      at: offset + number * this.stride,
    };
  }

  found(number: number, header: FragmentHeader): void {
    this.header = header;
    this.present |= 1n << BigInt(number);
    this.count += 1;
  }
}

function rebuild(sources: StripeSources, slab: Slab, context: TaskContext): StripeRebuild {
  const { stripe, findings, header, asked, count, present, stride } = sources;
  const bytes = asked * stride;
  if (count < stripe.data || header === null) return { kind: 'lost', findings, bytes };
  const number = makeWanted(stripe, present, header, slab, context);
  if (number !== null) return { kind: 'inconsistent', number, findings, bytes };
  return { kind: 'rebuilt', findings, bytes };
}

/**
 * Computes and seals the wanted fragments from the `present` ones (a bit each). Returns the first
 * that does not match the manifest, or null.
 */
export function makeWanted(
  stripe: BufferedStripe,
  present: bigint,
  header: FragmentHeader,
  slab: Slab,
  context: TaskContext,
): number | null {
  const { offset, length, wanted, digests } = stripe;
  const bytes = fragmentLength(stripe, length);
  const stride = strideOf(bytes);
  const mask = wanted.reduce((bits, number) => bits | (1n << BigInt(number)), 0n);
  const start = offset + limits.blockBytes;
  context.coderOf(stripe).reconstruct(slab, start, stride, bytes, present, mask);
  for (const number of wanted) {
    const digest = sealAgain({ ...header, number }, offset + number * stride, slab, context);
    if (digest !== digests[number]) return number;
  }
  return null;
}

/** Seals a fragment whose data is in place. Headers in a stripe differ only in the number. */
function sealAgain(
  header: FragmentHeader,
  at: number,
  slab: Slab,
  { kernel }: TaskContext,
): number {
  const { bytes, blockBytes } = header;
  const checksums = new Uint32Array(Math.ceil(bytes / blockBytes));
  for (let block = 0; block < checksums.length; block++) {
    const from = block * blockBytes;
    const start = at + limits.blockBytes + from;
    checksums[block] = kernel.crc32c(slab.bytes, start, Math.min(blockBytes, bytes - from), 0);
  }
  return sealFragment(kernel, slab.bytes, at, header, checksums);
}

export interface ReadBackArgument {
  readonly slab: PostedSlab;
  readonly clusterId: Uint8Array;
  /** Their targets in the slab must not overlap. */
  readonly fragments: readonly PlacedFragment[];
}

export function readBack(argument: ReadBackArgument, context: TaskContext): FragmentRead[] {
  const { slab, clusterId, fragments } = argument;
  return context.readerOf(clusterId).readBack(fragments, context.slabOf(slab).bytes);
}

export interface VerifyArgument {
  readonly clusterId: Uint8Array;
  readonly fragments: readonly WrittenFragment[];
}

/** Like `readBack`, but discards the bytes. */
export function verifyFragments(
  { clusterId, fragments }: VerifyArgument,
  context: TaskContext,
): FragmentRead[] {
  return context.readerOf(clusterId).verify(fragments);
}
