/** One device in memory, for what device threads do with its volumes. */

import type { FileSystem } from '../../../src/runtime/io/index.ts';
import { deviceTaskDeps } from '../../../src/storage/device/device-tasks.ts';
import { type ListedFragment, listOf } from '../../../src/storage/device/fragment-list.ts';
import { initializeFolder } from '../../../src/storage/device/recognition.ts';
import { Scratch } from '../../../src/storage/device/scratch.ts';
import { VolumeFiles } from '../../../src/storage/device/volume-files.ts';
import { VolumeWriter } from '../../../src/storage/device/volume-writer.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { clusterId, kernel, nodeId, sealed, volumeBytes } from './device-fixture.ts';

export const deviceId = new Uint8Array(16).fill(3);
export const setting = { path: '/d', clusterId, deviceId, kernel: undefined };
export const volumePath = (number: number): string =>
  `/d/volumes/${number.toString(16).padStart(8, '0')}.volume`;
export const indexPath = (number: number): string =>
  `/d/volumes/${number.toString(16).padStart(8, '0')}.index`;

export function makeDevice(): MemoryFileSystem {
  const fs = new MemoryFileSystem();
  const identity = { clusterId, nodeId, deviceId, generation: 1, createdMs: 5, number: 0 };
  initializeFolder(fs, '/d', kernel, identity);
  return fs;
}

export function filesOn(fs: FileSystem): VolumeFiles {
  return new VolumeFiles(fs, kernel, setting, new Scratch());
}

export function writerOn(fs: FileSystem): VolumeWriter {
  return new VolumeWriter({ ...deviceTaskDeps(fs, kernel), setting });
}

/** Appends fragments of these sizes one behind the other; blobs are 1, 2, ... */
export function fill(
  fs: FileSystem,
  volume: number,
  sizes: readonly number[],
  from = { position: 4_096, blob: 1 },
): ListedFragment[] {
  let { position, blob } = from;
  const writer = writerOn(fs);
  return sizes.map((bytes) => {
    const name = { blob, stripe: 0, number: 2 };
    const one = sealed(name, bytes);
    const pieces = Uint32Array.of(0, one.bytes);
    writer.append({ volume, position, memory: one.memory.bytes, pieces });
    const listed = { ...name, offset: position, bytes, digest: one.digest };
    position += one.bytes;
    blob++;
    return listed;
  });
}

export function endOf(fragments: readonly ListedFragment[]): number {
  const last = fragments.at(-1);
  return last === undefined ? 4_096 : last.offset + sealed(last, last.bytes).bytes;
}

export { listOf, volumeBytes };
