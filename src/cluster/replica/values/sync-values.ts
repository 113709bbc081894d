/** Synchronous reads of large values, for a cluster whose nodes are all in this process. */
import { must } from '../../../runtime/base/index.js';
import {
  type BlobDevices,
  decodeManifest,
  type SharedSlab,
  SyncReader,
} from '../../../storage/blob/index.js';
import type { DeviceSet } from '../../../storage/device/index.js';
import type { FragmentNode } from '../../../store/contract/index.js';
import type { Backend } from '../../../store/core/index.js';
import { LocalFragments } from './local-fragments.js';

export interface SyncValuesDeps {
  readonly backend: Backend;
  readonly clusterId: Uint8Array;
  readonly nodes: () => readonly FragmentNode[];
  readonly slab: SharedSlab;
}

/**
 * Throws THEMIS_BLOB_LOST, and THEMIS_VALUE_TOO_LARGE for a value that is too long for one buffer.
 */
export function readSync(deps: SyncValuesDeps, bytes: Uint8Array): Buffer {
  const { backend, clusterId, nodes, slab } = deps;
  const manifest = decodeManifest(backend.kernel.kernel, bytes);
  const reader = new SyncReader({
    devices: allDevices(nodes()),
    fileSystem: backend.fileSystem,
    kernel: backend.kernel.kernel,
    coding: backend.coding().kernel,
    clusterId,
    slab,
    damaged: () => undefined,
  });
  try {
    return reader.read(manifest, 0, manifest.length);
  } finally {
    reader.close();
  }
}

/** Upper bound of the devices of one node. */
const devicesOfNode = 2 ** 20;

/**
 * Presents the devices of all nodes as one set. A device's number includes the index of its node.
 */
function allDevices(
  nodes: readonly FragmentNode[],
): Pick<BlobDevices, 'locate' | 'readPlace' | 'reportReadFailure'> {
  const sets = nodes.flatMap((node): DeviceSet[] => {
    const devices = node instanceof LocalFragments ? node.opened : null;
    return devices === null ? [] : [devices];
  });
  const setOf = (device: number): DeviceSet => {
    return must(sets[Math.floor(device / devicesOfNode)], 'the device of a place');
  };
  return {
    locate: (blob, stripe, number) => {
      for (const [at, devices] of sets.entries()) {
        const place = devices.locate(blob, stripe, number);
        if (place !== null) return { ...place, device: at * devicesOfNode + place.device };
      }
      return null;
    },
    readPlace: (place) => {
      return setOf(place.device).readPlace({ ...place, device: place.device % devicesOfNode });
    },
    reportReadFailure: (device, code, why) => {
      setOf(device).reportReadFailure(device % devicesOfNode, code, why);
    },
  };
}
