/** Kinds of damage to the folder of a node, on a real disk, while no process uses it. */

import {
  closeSync,
  cpSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { readRecord } from '../../src/protocols/consensus/index.ts';
import { MiB } from '../../src/runtime/base/index.ts';
import { nodeFileSystem, type RandomStream } from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import { batchHeaderBytes } from '../../src/storage/wal/batch.ts';
import { readSuperblock, recoverLog, superblockPath } from '../../src/storage/wal/index.ts';
import { recordHeaderBytes } from '../../src/storage/wal/record.ts';

export interface Damage {
  /** The folder of the node. */
  readonly folder: string;
  /** A copy of it from before its last life. */
  readonly yesterday: string;
  readonly random: RandomStream;
}

const sectorBytes = 512;
const { kernel } = loadKernel();

/** Each returns what it did, in words. */
export const damages = {
  removed: ({ folder }: Damage): string => {
    rmSync(folder, { recursive: true });
    return 'its folder was removed';
  },
  'file removed': ({ folder, random }: Damage): string => {
    const file = pick(filesIn(folder), random);
    rmSync(file);
    return `${file} was removed`;
  },
  'file truncated': ({ folder, random }: Damage): string => {
    const file = pick(filesIn(folder), random);
    const bytes = random.below(statSync(file).size + 1);
    truncateSync(file, bytes);
    return `${file} was cut to ${bytes} bytes`;
  },
  'bits flipped': ({ folder, random }: Damage): string => {
    const files = filesIn(folder).filter((file) => statSync(file).size > 0);
    const flipped = Array.from({ length: 1 + random.below(20) }, () => {
      const file = pick(files, random);
      // Most of a segment is zeros that nobody reads.
      const at = random.below(Math.min(statSync(file).size, 200 * sectorBytes));
      flipBit(file, at, random.below(8));
      return `${file}:${at}`;
    });
    return `bits were flipped at ${flipped.join(', ')}`;
  },
  "yesterday's folder": ({ folder, yesterday }: Damage): string => {
    rmSync(folder, { recursive: true });
    cpSync(yesterday, folder, { recursive: true });
    return 'its folder was put back to a copy of yesterday';
  },
  "yesterday's file": ({ folder, yesterday, random }: Damage): string => {
    const both = filesIn(yesterday).filter((file) => existsSync(inFolder(file)));
    const file = pick(both, random);
    cpSync(file, inFolder(file));
    return `${inFolder(file)} was put back to a copy of yesterday`;

    function inFolder(old: string): string {
      return join(folder, old.slice(yesterday.length));
    }
  },
} as const satisfies Readonly<Record<string, (damage: Damage) => string>>;

/** A node needs its identity and its log. The rest is rebuilt from the log. */
const needed = /\/(identity|member|superblock|log\/[^/]+\.wal)$/;

/** Whether a node has the same name and log as in a copy of its folder. */
export function hasSameLog(folder: string, copy: string): boolean {
  const [own, its] = [folder, copy].map((at) => {
    const files = existsSync(at) ? filesIn(at).filter((file) => needed.test(file)) : [];
    return new Map(files.map((file) => [file.slice(at.length), readFileSync(file)]));
  }) as [Map<string, Buffer>, Map<string, Buffer>];
  return own.size === its.size && [...own].every(([name, bytes]) => its.get(name)?.equals(bytes));
}

export type DamageName = keyof typeof damages;
export const damageNames = Object.keys(damages) as DamageName[];

/** Without what a node had lost before: nobody reads that. */
function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.startsWith(join(folder, 'lost')))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

function pick<T>(from: readonly T[], random: RandomStream): T {
  const picked = from[random.below(from.length)];
  if (picked === undefined) throw new RangeError('there is nothing to damage');
  return picked;
}

function flipBit(file: string, at: number, bit: number): void {
  const handle = openSync(file, 'r+');
  try {
    const byte = new Uint8Array(1);
    readSync(handle, byte, 0, 1, at);
    byte[0] = (byte[0] ?? 0) ^ (1 << bit);
    writeSync(handle, byte, 0, 1, at);
  } finally {
    closeSync(handle);
  }
}

/** Entries of a group that lie beside each other and are damaged on the same node. */
const neighbours = 8;

/** Records at the end of a journal that stay whole. */
const endRecords = 12;

/**
 * Flips a bit in the records of a node's log that hold entries of its share: every entry belongs to
 * the share of one node at most, so that all others can have it intact. The ends stay whole: where
 * a majority has lost the end of a journal, nobody can say what was there. Returns how many.
 */
export function damageShare(folder: string, node: number, nodes: number): number {
  const fileSystem = nodeFileSystem();
  const read = readSuperblock(fileSystem, superblockPath(folder), kernel);
  if (read.kind === 'absent') throw new RangeError(`${folder} has no superblock`);
  const segmentBytes = MiB;
  const places: { readonly position: number; readonly stream: number; readonly index: number }[] =
    [];
  const lastIndexes = new Map<number, number>();
  /** The current batch, and where its first record has its payload in memory. */
  let batch = { position: -1, payloadStart: 0 };
  recoverLog({
    fileSystem,
    directory: folder,
    kernel,
    identity: read.superblock,
    segmentBytes,
    staging: new Uint8Array(32 * MiB),
    onRecord: ({ payload, payloadStart, batchPosition, stream, index }) => {
      if (batch.position !== batchPosition) batch = { position: batchPosition, payloadStart };
      const start = batchPosition + batchHeaderBytes + payloadStart - batch.payloadStart;
      lastIndexes.set(stream, index);
      const record = readRecord(payload, kernel);
      if (record.type !== 'accept') return;
      const { firstIndex, lastIndex } = record.block;
      const [first, last] = [firstIndex, lastIndex].map((index) => Math.floor(index / neighbours));
      if (first !== last || (first ?? 0) % (nodes + 1) !== node) return;
      const position = start + recordHeaderBytes + payload.length - 1;
      places.push({ position, stream, index });
    },
  });
  const chosen = places.filter(({ stream, index }) => {
    return index < (lastIndexes.get(stream) ?? 0) - endRecords;
  });
  for (const { position } of chosen) {
    const name = Math.floor(position / segmentBytes)
      .toString(16)
      .padStart(16, '0');
    flipBit(join(folder, 'log', `${name}.wal`), position % segmentBytes, 0);
  }
  return chosen.length;
}
