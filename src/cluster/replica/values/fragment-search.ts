/** Queries the nodes about their fragments and snapshots, with a timeout for each. */
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Timers, within } from '../../../runtime/io/index.ts';
import { type Manifest, stripeCount } from '../../../storage/blob/index.ts';
import type { FragmentNode, FragmentSpace, RepairFence } from '../../../store/contract/index.ts';
import type { Holder } from './stripe-gathering.ts';

interface SearchOptions {
  /** Default: the reachable nodes. An unreachable one costs a timeout. */
  readonly nodes?: readonly FragmentNode[];
  readonly fence?: RepairFence;
  /** Gets each node whose heartbeats arrive, and whose answer does not come in time. */
  readonly onLate?: (node: number) => void;
}

export class FragmentSearch {
  readonly #nodes: () => readonly FragmentNode[];
  readonly #timers: Timers;

  constructor(nodes: () => readonly FragmentNode[], timers: Timers) {
    this.#nodes = nodes;
    this.#timers = timers;
  }

  /** For each value, the nodes that answer and their fragments of it. */
  async ask(
    manifests: readonly Uint8Array[],
    { nodes = this.#reachable(), fence, onLate }: SearchOptions = {},
  ): Promise<Holder[][]> {
    const asked = nodes.map(async (node) => {
      return { node, found: await this.#withTimeout(node.find(manifests, fence)) };
    });
    const answers = (await Promise.allSettled(asked)).flatMap((answer, at) => {
      if (answer.status === 'fulfilled') return answer.value;
      const { node, isReachable } = must(nodes[at], 'it was asked');
      if (isReachable && isThemisError(answer.reason, 'THEMIS_DEADLINE_EXCEEDED')) onLate?.(node);
      return [];
    });
    return manifests.map((_, at) => {
      return answers.map(({ node, found }) => {
        return { node, found: must(found[at], 'an answer for each manifest') };
      });
    });
  }

  /** By node; omits a node that fails, or can store no fragments. */
  async spaces(nodes: readonly FragmentNode[]): Promise<Map<number, FragmentSpace>> {
    const answers = await Promise.allSettled(nodes.map((node) => this.#withTimeout(node.space())));
    return new Map(
      nodes.flatMap(({ node }, at) => {
        const answer = answers[at];
        return answer?.status === 'fulfilled' && answer.value ? [[node, answer.value]] : [];
      }),
    );
  }

  /**
   * Has all nodes verify their fragments of the stripes [first, end) of a value; resolves with the
   * bytes read. Throws THEMIS_DEADLINE_EXCEEDED.
   */
  async verify(manifest: Uint8Array, first: number, end: number): Promise<number> {
    const asked = this.#reachable().map(async (node) => {
      try {
        return await this.#withTimeout(node.verify(first, end, manifest), limits.verifyFragmentsMs);
      } catch (error) {
        // The fragments of a node that is lost meanwhile count as missing.
        if (!isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
        return 0;
      }
    });
    return (await Promise.all(asked)).reduce((sum, bytes) => sum + bytes, 0);
  }

  /**
   * True if another node may still read values that the shard no longer names: a snapshot stays
   * readable at the node that led when it was taken.
   */
  async hasSnapshots(group: number): Promise<boolean> {
    const [, ...others] = this.#nodes();
    const asked = others
      .filter(({ isReachable }) => isReachable)
      .map((node) => this.#withTimeout(node.hasSnapshot(group)));
    const answers = await Promise.allSettled(asked);
    return answers.some((answer) => answer.status === 'rejected' || answer.value);
  }

  #reachable(): FragmentNode[] {
    return this.#nodes().filter(({ isReachable }) => isReachable);
  }

  /** A stalled node must not block the caller, which can use the others. */
  #withTimeout<T>(asked: Promise<T>, ms: number = limits.findFragmentsMs): Promise<T> {
    return within(this.#timers, ms, asked, () => {
      const message = 'A node did not answer in time about large values.';
      throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
    });
  }
}

/** For each stripe of a value, the number of its fragments that some node has. */
export function countPresent(manifest: Manifest, holders: readonly Holder[]): number[] {
  const width = manifest.data + manifest.parity;
  return Array.from({ length: stripeCount(manifest) }, (_, stripe) => {
    let count = 0;
    for (let at = stripe * width; at < (stripe + 1) * width; at++) {
      if (holders.some(({ found }) => found[at] === 1)) count += 1;
    }
    return count;
  });
}

/** For each stripe of a value, the number of nodes that have enough fragments to restore it. */
export function countWholeCopies(manifest: Manifest, holders: readonly Holder[]): number[] {
  const ofNodes = holders.map((holder) => countPresent(manifest, [holder]));
  return Array.from({ length: stripeCount(manifest) }, (_, stripe) => {
    return ofNodes.filter((counts) => (counts[stripe] ?? 0) >= manifest.data).length;
  });
}
