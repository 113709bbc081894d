/**
 * A tree of files in one small file. Unlike tar, it keeps holes and hard links on every platform,
 * and its window is wide enough to find what replicas and backups have in common.
 *
 * A pack is Brotli over one line of JSON, which lists the entries, and the blocks that they name.
 */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  ftruncateSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

type Entry = { readonly path: string } & (
  | { readonly type: 'folder' }
  /** Random bytes that only hold space on the disk. They are drawn anew. */
  | { readonly type: 'filler'; readonly bytes: number }
  | { readonly type: 'link'; readonly target: string }
  /** `blocks` has the offset of each block that is not all zeros, and its number in the pack. */
  | { readonly type: 'file'; readonly bytes: number; readonly blocks: [number, number][] }
);

const filler = /\/log\/(?:ballast|reserve)$/;
const blockBytes = 4_096;
const zeros = Buffer.alloc(64 * blockBytes);

/** The blocks that are not all zeros, with their offsets. Most of a log or a volume is. */
function* blocksIn(path: string): Generator<[number, string]> {
  const handle = openSync(path, 'r');
  const chunk = Buffer.alloc(zeros.length);
  for (let start = 0; ; start += chunk.length) {
    const bytes = readSync(handle, chunk, 0, chunk.length, start);
    if (bytes === 0) break;
    if (chunk.fill(0, bytes).equals(zeros)) continue;
    for (let at = 0; at < bytes; at += blockBytes) {
      const block = chunk.subarray(at, at + blockBytes);
      if (block.compare(zeros, 0, blockBytes) !== 0) yield [start + at, block.toString('latin1')];
    }
  }
  closeSync(handle);
}

/** Leaves out sockets. */
export function pack(root: string, file: string): void {
  const entries: Entry[] = [];
  const pathsByInode = new Map<bigint, string>();
  const numbers = new Map<string, number>();
  const numbered = ([offset, block]: [number, string]): [number, number] => {
    const number = numbers.get(block) ?? numbers.size;
    numbers.set(block, number);
    return [offset, number];
  };
  for (const path of readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()) {
    const stat = lstatSync(join(root, path), { bigint: true });
    const target = pathsByInode.get(stat.ino);
    if (stat.isDirectory()) entries.push({ path, type: 'folder' });
    else if (target !== undefined) entries.push({ path, type: 'link', target });
    else if (filler.test(path)) entries.push({ path, type: 'filler', bytes: Number(stat.size) });
    else if (stat.isFile()) {
      const blocks = Array.from(blocksIn(join(root, path)), numbered);
      entries.push({ path, type: 'file', bytes: Number(stat.size), blocks });
      pathsByInode.set(stat.ino, path);
    }
  }
  const text = `${JSON.stringify(entries)}\n${[...numbers.keys()].join('')}`;
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  writeFileSync(file, brotliCompressSync(Buffer.from(text, 'latin1'), { params }));
}

export interface Pack {
  has(folder: string): boolean;
  /** Writes this top folder into `root`. */
  unpack(folder: string, root: string): void;
}

export function openPack(file: string): Pack {
  const content = brotliDecompressSync(readFileSync(file));
  const start = content.indexOf('\n') + 1;
  const entries: readonly Entry[] = JSON.parse(content.toString('latin1', 0, start));
  const write = (entry: Entry, root: string): void => {
    const path = join(root, entry.path);
    if (entry.type === 'folder') mkdirSync(path, { mode: 0o700 });
    else if (entry.type === 'link') linkSync(join(root, entry.target), path);
    else if (entry.type === 'filler') writeFileSync(path, randomBytes(entry.bytes));
    else {
      const handle = openSync(path, 'wx', 0o600);
      for (const [offset, number] of entry.blocks) {
        writeSync(handle, content, start + number * blockBytes, blockBytes, offset);
      }
      ftruncateSync(handle, entry.bytes);
      closeSync(handle);
    }
  };
  return {
    has: (folder) => entries.some(({ path }) => path === folder),
    unpack(folder, root) {
      for (const entry of entries) if (entry.path.split('/')[0] === folder) write(entry, root);
    },
  };
}
