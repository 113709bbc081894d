/**
 * Presents the nodes of a cluster to BlobWrites as devices. A node *lags* if its last fragment took
 * much longer than those of the others. It still gets its fragments, but a stripe that is durable
 * enough does not wait for it. While its backlog is long, writes avoid it.
 */
import { harmless, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { asThemisError, type WriteDevices } from '../../../storage/blob/index.ts';
import { type FragmentName, placeFragment } from '../../../storage/device/index.ts';
import type { FragmentNode, SealedBytes } from '../../../store/contract/index.ts';

export function nodesAsDevices(
  nodes: () => readonly FragmentNode[],
  zones: () => ReadonlyMap<number, string>,
  kernel: Kernel,
  clock: Clock,
): WriteDevices {
  const links = new Map<number, { lastMs: number; backlogBytes: number }>();
  const linkOf = (node: number) => links.getOrInsert(node, { lastMs: 0, backlogBytes: 0 });
  const isLagging = (node: number): boolean => {
    const times = nodes().map((one) => linkOf(one.node).lastMs);
    const medianMs = times.sort((a, b) => a - b)[(times.length - 1) >> 1] ?? 0;
    return linkOf(node).lastMs > 2 * medianMs + limits.fragmentLagMs;
  };
  const isBehind = (node: number): boolean => {
    return linkOf(node).backlogBytes > limits.fragmentBacklogBytesMax && isLagging(node);
  };
  return {
    isLagging,
    get devices(): WriteDevices['devices'] {
      const zoneOf = zones();
      return nodes().map(({ node, isReachable, isLeaving }) => ({
        number: node,
        path: `node ${node}`,
        zone: zoneOf.get(node),
        role: 'active',
        state: isReachable ? 'healthy' : 'failed',
        isWritable: !isLeaving,
        isDoubtful: !isReachable || isBehind(node),
        isFull: false,
      }));
    },
    // No thread reads the slot: a node copies the fragment first.
    canWithdraw: () => true,
    append(device, name, memory, offset, bytes, done, isWanted) {
      const node = nodes().find((one) => one.node === device);
      const appended =
        node === undefined
          ? Promise.reject(gone(device))
          : sendFragment(kernel, node, name, { memory, offset, bytes, isWanted });
      const [link, beganMs] = [linkOf(device), clock.monotonicMs()];
      link.backlogBytes += bytes;
      const end = (error: ThemisError | null): void => {
        link.backlogBytes -= bytes;
        link.lastMs = clock.monotonicMs() - beganMs;
        done(error);
      };
      appended.then(
        () => end(null),
        (error: unknown) => end(asThemisError(error, `sending a fragment to node ${device}`)),
      );
    },
    // Writers use it only to report missing fragments, which the leader's survey finds anyway.
    locate: () => null,
    forgetBlob(blob, stripes, width) {
      for (const node of nodes()) {
        const removed = node.remove([{ blob, stripes, width }]);
        removed.catch(harmless('the upkeep of the node deletes them later'));
      }
    },
  };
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
