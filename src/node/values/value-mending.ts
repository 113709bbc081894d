/** Makes fragments of large values anew that no node has, and deletes copies too many. */
import { isThemisError, must, ThemisError } from '../../base/index.js';
import { type Manifest, stripeCount } from '../../blob/index.js';
import type { Clock } from '../../io/index.js';
import type { Kernel } from '../../kernel/index.js';
import type { FragmentNode, RepairFence } from '../../shard/index.js';
import type { FragmentSearch } from './fragment-search.js';
import { planMending, type StripeMending } from './mend-value.js';
import { sendFragment } from './nodes-as-devices.js';
import { spareOf } from './present-fragments.js';
import { type GatheringDeps, type Holder, withFragments } from './stripe-gathering.js';

export interface ValueMendingDeps extends GatheringDeps {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly nodes: () => readonly FragmentNode[];
  readonly search: FragmentSearch;
}

/** A value after the attempt to make it whole. */
export interface MendedValue {
  readonly manifest: Manifest;
  /** Fragments that were made anew, and the time that took, in milliseconds. */
  readonly made: number;
  readonly tookMs: number;
  /** Null for a whole value. Otherwise it may lose so many more fragments; see `spareOf`. */
  readonly spare: number | null;
  /** Why it is not whole. */
  readonly failure: ThemisError | null;
}

export class ValueMending {
  readonly #deps: ValueMendingDeps;

  constructor(deps: ValueMendingDeps) {
    this.#deps = deps;
  }

  /**
   * While a node is away, what nobody else has may lie there, and nothing is made anew. Throws
   * THEMIS_UNAVAILABLE when a node that is heard does not answer, and THEMIS_NOT_LEADER.
   */
  async mend(
    values: readonly { readonly bytes: Uint8Array; readonly manifest: Manifest }[],
    fence: RepairFence,
  ): Promise<MendedValue[]> {
    const nodes = this.#deps.nodes();
    const away = nodes.find(({ isLeaving, isReachable }) => !isLeaving && !isReachable);
    const answers = await this.#deps.search.ask(
      values.map(({ bytes }) => bytes),
      fence,
    );
    const answered = new Set(answers.map(([first]) => first?.node));
    const silent = nodes.find((node) => node.isReachable && !answered.has(node));
    if (silent !== undefined) throw notAnswered(silent);
    const mended: MendedValue[] = [];
    for (const [at, { manifest }] of values.entries()) {
      const holders = answers.map((one) => must(one[at], 'an answer for each manifest'));
      mended.push(await this.#mendValue(manifest, holders, fence, away));
    }
    return mended;
  }

  async #mendValue(
    manifest: Manifest,
    holders: readonly Holder[],
    fence: RepairFence,
    away: FragmentNode | undefined,
  ): Promise<MendedValue> {
    const { clock } = this.#deps;
    const beganMs = clock.monotonicMs();
    let made = 0;
    let failure: ThemisError | null = away === undefined ? null : isAway(away);
    try {
      if (away === undefined) made = await this.#makeMissing(manifest, holders, fence);
    } catch (error) {
      if (!isThemisError(error) || endsAll.has(error.code)) throw error;
      failure = error;
    }
    const tookMs = clock.monotonicMs() - beganMs;
    const spare = spareOf(manifest, holders);
    if (spare === manifest.parity) return { manifest, made, tookMs, spare: null, failure: null };
    return { manifest, made, tookMs, spare, failure: failure ?? tooFewNodes(manifest) };
  }

  async #makeMissing(
    manifest: Manifest,
    holders: readonly Holder[],
    fence: RepairFence,
  ): Promise<number> {
    const { blob, data, parity } = manifest;
    const width = data + parity;
    let made = 0;
    for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
      const { missing, surplus } = planMending(holders, stripe * width, width);
      if (missing.length > 0) await this.#mendStripe(manifest, stripe, missing, holders);
      made += missing.length;
      for (const { number, node } of surplus) await node.drop({ blob, stripe, number }, fence);
    }
    return made;
  }

  async #mendStripe(
    manifest: Manifest,
    stripe: number,
    missing: StripeMending['missing'],
    holders: readonly Holder[],
  ): Promise<void> {
    const { slab: memory, kernel } = this.#deps;
    const width = manifest.data + manifest.parity;
    const wanted = missing.map(({ number }) => number);
    await withFragments(this.#deps, manifest, stripe, wanted, holders, async (gathered) => {
      const { offset, stride: bytes } = gathered;
      for (const { number, node } of missing) {
        const name = { blob: manifest.blob, stripe, number };
        await sendFragment(kernel, node, name, { memory, offset: offset + number * bytes, bytes });
        const holder = must(
          holders.find((one) => one.node === node),
          'it answered',
        );
        holder.found[stripe * width + number] = 1;
      }
    });
  }
}

/** Errors after which other values fail as well. */
const endsAll: ReadonlySet<string> = new Set([
  'THEMIS_NOT_LEADER',
  'THEMIS_CLOSED',
  'THEMIS_UNAVAILABLE',
]);

function notAnswered({ node }: FragmentNode): ThemisError {
  const message = `Node ${node} did not say which fragments it has.`;
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}

function isAway({ node }: FragmentNode): ThemisError {
  const message =
    `Node ${node} is away and may have the missing fragments. They are made anew when it ` +
    'answers, or is given up as lost.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}

function tooFewNodes({ data, parity }: Manifest): ThemisError {
  const message = `Its ${data + parity} fragments need as many nodes. Add nodes to the cluster.`;
  return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
}
