/** Reads and verifies all fragments of a device that is not in use. */

import { alignUp } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, readDamaged, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { fragmentFootprint } from './fragment.ts';
import { listedFragments } from './fragment-list.ts';
import { wholeFragmentProblem } from './judge-fragment.ts';
import { Scratch } from './scratch.ts';
import { volumeNumber, volumePath, volumesFolder } from './volume.ts';
import { scanVolume } from './volume-scan.ts';

export interface DamagedRange {
  readonly path: string;
  readonly offset: number;
  readonly why: string;
}

export interface CheckedVolumes {
  readonly volumes: number;
  /** Fragments with valid headers, including deleted ones whose space is not yet freed. */
  readonly fragments: number;
  /** Total bytes of their data. */
  readonly bytes: number;
  readonly damages: readonly DamagedRange[];
}

/** Blocks for as long as reading the device takes. Throws the system's errors but EIO. */
export function checkVolumes(
  fileSystem: FileSystem,
  kernel: Kernel,
  devicePath: string,
  clusterId: Uint8Array,
): CheckedVolumes {
  const names = fileSystem.list(`${devicePath}/${volumesFolder}`);
  const numbers = names.flatMap((name) => volumeNumber(name) ?? []);
  const damages: DamagedRange[] = [];
  const [scans, reads] = [new Scratch(), new Scratch()];
  let fragments = 0;
  let bytes = 0;
  for (const number of numbers) {
    const path = volumePath(devicePath, number);
    withFile(fileSystem, path, { access: 'read' }, (handle) => {
      const { rows } = scanVolume({ handle, kernel, clusterId, number, scratch: scans });
      for (const { offset, bytes: length } of listedFragments(rows)) {
        const footprint = fragmentFootprint(length);
        const memory = reads.take(alignUp(footprint, limits.blockBytes));
        const isRead = readDamaged(handle, memory, footprint, offset);
        const why = isRead ? wholeFragmentProblem(kernel, memory, 0, length) : 'it cannot be read';
        if (why !== null) damages.push({ path, offset, why });
        fragments += 1;
        bytes += length;
      }
    });
  }
  return { volumes: numbers.length, fragments, bytes, damages };
}
