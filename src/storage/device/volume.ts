/**
 * A volume: one file on a device, which fragments are appended to. It has its full size while it
 * is written; afterwards a large unused rest is cut off.
 *
 *   block 0    header                4 KiB
 *   block 1..  fragments (fragment.ts), each from a 4 KiB boundary on; then zeros that take no room
 *
 *   offset  size  field
 *        0     8  magic         "THEMISVO"
 *        8     4  version       1
 *       12     4  checksum      1 = CRC32C
 *       16    16  clusterId
 *       32    16  deviceId
 *       48     8  number        from 1; also in the name; never used twice on a device
 *       56     8  volumeBytes   full size of the file
 *       64  4028  zero
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * Names in the folder `volumes`, numbers as 8 hexadecimal digits:
 *
 *   0000002a.volume         volume 42
 *   0000002a.index          its fragments (volume-index.ts); only makes opening faster
 *   *.partial               half made; removed at open
 *   spare-*.volume          emptied volumes; never written, and removed at open
 *
 * A file gets its header under another name, is synced, and then renamed: a crash leaves no volume
 * with a torn header. The header is for inspection and checks; a scan uses the number in the name,
 * which every fragment repeats, so a damaged header costs no fragment.
 */
import { readU64, viewOf, writeU64 } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type BlockFormat,
  type BlockSeal,
  checkSeal,
  type Kernel,
  sealBlock,
} from '../../runtime/kernel/index.ts';

/** Where the first fragment starts. */
export const volumeDataOffset = limits.blockBytes;
export const volumesFolder = 'volumes';

const format: BlockFormat = { magic: 'THEMISVO', version: 1 };

export interface VolumeHeader {
  readonly clusterId: Uint8Array;
  readonly deviceId: Uint8Array;
  readonly number: number;
  readonly volumeBytes: number;
}

export type DecodedVolume =
  | { readonly kind: 'valid'; readonly header: VolumeHeader }
  | Exclude<BlockSeal, { readonly kind: 'sound' }>;

export function volumeName(number: number): string {
  return `${digits(number)}.volume`;
}

export function indexName(number: number): string {
  return `${digits(number)}.index`;
}

export function volumePath(devicePath: string, number: number): string {
  return `${devicePath}/${volumesFolder}/${volumeName(number)}`;
}

/** The number in the name of a volume; null for any other name. */
export function volumeNumber(name: string): number | null {
  return /^[0-9a-f]{8}\.volume$/.test(name) ? Number.parseInt(name.slice(0, 8), 16) : null;
}

/** True for the files that an open removes. */
export function isLeftover(name: string): boolean {
  return name.endsWith('.partial') || /^spare-[0-9a-f]{8}\.volume$/.test(name);
}

export function encodeVolumeHeader(kernel: Kernel, header: VolumeHeader): Uint8Array {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(header.clusterId, 16);
  block.set(header.deviceId, 32);
  writeU64(view, 48, header.number);
  writeU64(view, 56, header.volumeBytes);
  sealBlock(kernel, block, format);
  return block;
}

export function decodeVolumeHeader(kernel: Kernel, block: Uint8Array): DecodedVolume {
  const seal = checkSeal(kernel, block, format);
  if (seal.kind !== 'sound') return seal;
  const view = viewOf(block);
  const header: VolumeHeader = {
    clusterId: block.slice(16, 32),
    deviceId: block.slice(32, 48),
    number: readU64(view, 48),
    volumeBytes: readU64(view, 56),
  };
  return { kind: 'valid', header };
}

function digits(number: number): string {
  return number.toString(16).padStart(8, '0');
}
