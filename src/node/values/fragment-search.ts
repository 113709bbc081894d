/** Asks nodes which large values they have fragments of, and which they may still show. */
import { isThemisError, ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { Timers } from '../../io/index.js';
import type { FragmentNode, RepairFence } from '../../shard/index.js';
import type { Holder } from './stripe-gathering.js';

export class FragmentSearch {
  readonly #nodes: () => readonly FragmentNode[];
  readonly #timers: Timers;

  constructor(nodes: () => readonly FragmentNode[], timers: Timers) {
    this.#nodes = nodes;
    this.#timers = timers;
  }

  /** For each node that answers, which fragments of each value it has. */
  async ask(manifests: readonly Uint8Array[], fence?: RepairFence): Promise<Holder[][]> {
    return this.#askAll(
      this.#nodes().filter(({ isReachable }) => isReachable),
      manifests,
      fence,
    );
  }

  /** The same, nodes included that were not heard lately: that takes longer. */
  async askEvery(manifests: readonly Uint8Array[]): Promise<Holder[][]> {
    return this.#askAll(this.#nodes(), manifests);
  }

  /**
   * Lets all nodes verify their fragments of the stripes [first, end) of a value; resolves with the
   * bytes that were read. Throws THEMIS_DEADLINE_EXCEEDED, and THEMIS_CALL_UNKNOWN.
   */
  async verify(manifest: Uint8Array, first: number, end: number): Promise<number> {
    const nodes = this.#nodes().filter(({ isReachable }) => isReachable);
    const asked = nodes.map(async (node) => {
      try {
        return await this.#inTime(node.verify(first, end, manifest), limits.verifyFragmentsMs);
      } catch (error) {
        // The fragments of a node that is lost meanwhile count as missing.
        if (!isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
        return 0;
      }
    });
    return (await Promise.all(asked)).reduce((sum, bytes) => sum + bytes, 0);
  }

  /**
   * Whether another node may show values of a shard that the shard does not name any more: a
   * snapshot stays readable at the node that led when it was taken.
   */
  async hasSnapshots(group: number): Promise<boolean> {
    const [, ...others] = this.#nodes();
    const asked = others
      .filter(({ isReachable }) => isReachable)
      .map((node) => this.#inTime(node.hasSnapshot(group)));
    const answers = await Promise.allSettled(asked);
    return answers.some((answer) => {
      if (answer.status === 'fulfilled') return answer.value;
      return !isThemisError(answer.reason, 'THEMIS_CALL_UNKNOWN');
    });
  }

  async #askAll(
    nodes: readonly FragmentNode[],
    manifests: readonly Uint8Array[],
    fence?: RepairFence,
  ): Promise<Holder[][]> {
    const asked = nodes.map(async (node) => {
      const found = await this.#inTime(node.find(manifests, fence));
      return found.map((one) => ({ node, found: one }));
    });
    const answers = await Promise.allSettled(asked);
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  }

  /** A node that stands still is read around: others have the same. */
  #inTime<T>(asked: Promise<T>, ms: number = limits.findFragmentsMs): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(ms, () => {
        const message = 'A node did not answer in time about large values.';
        reject(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
      });
      asked.then(resolve, reject).finally(() => timer.cancel());
    });
  }
}
