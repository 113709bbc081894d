/** Presents the nodes of a cluster to BlobWrites as devices. */
import { harmless, ThemisError } from '../../../runtime/base/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { asThemisError, type WriteDevices } from '../../../storage/blob/index.js';
import {
  type FragmentMemory,
  type FragmentName,
  placeFragment,
} from '../../../storage/device/index.js';
import type { FragmentNode, SealedBytes } from '../../../store/contract/index.js';

export class NodesAsDevices implements WriteDevices {
  readonly #nodes: () => readonly FragmentNode[];
  readonly #zones: () => ReadonlyMap<number, string>;
  readonly #kernel: Kernel;

  constructor(
    nodes: () => readonly FragmentNode[],
    zones: () => ReadonlyMap<number, string>,
    kernel: Kernel,
  ) {
    this.#zones = zones;
    this.#nodes = nodes;
    this.#kernel = kernel;
  }

  get devices(): WriteDevices['devices'] {
    const zones = this.#zones();
    return this.#nodes().map(({ node, isReachable, isLeaving }) => ({
      number: node,
      path: `node ${node}`,
      zone: zones.get(node),
      role: 'active',
      state: isReachable ? 'healthy' : 'failed',
      isWritable: !isLeaving,
      isDoubtful: !isReachable,
      isFull: false,
    }));
  }

  append(
    device: number,
    name: FragmentName,
    memory: FragmentMemory,
    offset: number,
    bytes: number,
    done: Parameters<WriteDevices['append']>[5],
  ): void {
    const node = this.#nodes().find((one) => one.node === device);
    const appended =
      node === undefined
        ? Promise.reject(gone(device))
        : sendFragment(this.#kernel, node, name, { memory, offset, bytes });
    appended.then(
      () => done(null),
      (error: unknown) => done(asThemisError(error, `sending a fragment to node ${device}`)),
    );
  }

  /**
   * Always null. Writers use this only to report missing fragments, which the leader's survey finds
   * anyway.
   */
  locate(): null {
    return null;
  }

  forgetBlob(blob: number, stripes: number, width: number): void {
    for (const node of this.#nodes()) {
      const removed = node.remove([{ blob, stripes, width }]);
      removed.catch(harmless('the upkeep of the node deletes them later'));
    }
  }

  reportFault(): void {
    // Heartbeats detect unreachable nodes.
  }
}

/**
 * Sends a fragment to a node. Its header still lacks the volume, which the receiving device sets.
 */
export function sendFragment(
  kernel: Kernel,
  node: FragmentNode,
  name: FragmentName,
  sealed: SealedBytes,
): Promise<void> {
  // Gives the header a checksum for the transfer; the device seals it again for its volume.
  placeFragment(kernel, sealed.memory.bytes, sealed.offset, 0);
  return node.append(name, sealed);
}

function gone(node: number): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', `Node ${node} has left the cluster.`);
}
