/** LevelDB folders written byte by byte, with any version of a key at any level. */
import * as fs from 'node:fs';
import { type BodyWriter, bodyOf } from '../../../src/runtime/codec/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { logOf, mask } from './leveldb-log-bytes.ts';

export interface Write {
  readonly key: string;
  readonly sequence: number;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
}

export interface Table {
  readonly level: number;
  readonly number: number;
  /** Ascending by key, and descending by sequence. */
  readonly writes: readonly Write[];
}

const writesPerBlock = 3;

/** Creates the folder. Its MANIFEST has one edit that adds the tables. */
export function writeFolder(folder: string, tables: readonly Table[]): void {
  fs.mkdirSync(folder);
  for (const [name, bytes] of filesOf(tables)) fs.writeFileSync(`${folder}/${name}`, bytes);
  fs.writeFileSync(`${folder}/CURRENT`, 'MANIFEST-000001\n');
}

/** The tables and their MANIFEST, by name. */
export function filesOf(tables: readonly Table[]): Map<string, Uint8Array> {
  const files = new Map<string, Uint8Array>();
  const sequences = tables.flatMap(({ writes }) => writes.map(({ sequence }) => sequence));
  const edit = bodyOf((body) => {
    body.varint(1);
    body.text('leveldb.BytewiseComparator');
    const nextFile = Math.max(1, ...tables.map(({ number }) => number)) + 1;
    for (const field of [2, 0, 3, nextFile, 4, Math.max(0, ...sequences)]) body.varint(field);
    for (const table of tables) {
      files.set(`${String(table.number).padStart(6, '0')}.ldb`, tableBytes(table));
      addTable(body, table);
    }
  });
  return files.set('MANIFEST-000001', logOf([edit]));
}

export function editOf(removed: readonly Table[], added: readonly Table[]): Buffer {
  return bodyOf((body) => {
    for (const { level, number } of removed)
      for (const field of [6, level, number]) body.varint(field);
    for (const table of added) addTable(body, table);
  });
}

function addTable(body: BodyWriter, table: Table): void {
  const { level, number, writes } = table;
  for (const field of [7, level, number, tableBytes(table).length]) body.varint(field);
  for (const write of [writes[0], writes.at(-1)]) body.blob(internalKey(write as Write));
}

function internalKey({ key, sequence, value }: Write): Buffer {
  const trailer = Buffer.alloc(8);
  trailer.writeBigUInt64LE(BigInt(sequence * 256 + (value === undefined ? 0 : 1)));
  return Buffer.concat([Buffer.from(key), trailer]);
}

function tableBytes({ writes }: Table): Buffer {
  const parts: Buffer[] = [];
  let length = 0;
  /** Appends a block, and returns its handle. */
  const block = (entries: readonly (readonly [Buffer, Buffer])[]): Buffer => {
    const typed = bodyOf((body) => {
      for (const [key, value] of entries) {
        for (const field of [0, key.length, value.length]) body.varint(field);
        body.rest(Buffer.concat([key, value]));
      }
      // One restart at offset 0, and no compression.
      for (const field of [0, 1]) body.u32(field);
      body.u8(0);
    });
    const crc = bodyOf((body) => body.u32(mask(portableKernel.crc32c(typed, 0, typed.length, 0))));
    const handle = bodyOf((body) => [length, typed.length - 1].forEach(body.varint, body));
    parts.push(typed, crc);
    length += typed.length + crc.length;
    return handle;
  };
  const index: [Buffer, Buffer][] = [];
  for (let at = 0; at < writes.length; at += writesPerBlock) {
    const some = writes.slice(at, at + writesPerBlock);
    const handle = block(some.map((one) => [internalKey(one), Buffer.from(one.value ?? '')]));
    index.push([internalKey(some.at(-1) as Write), handle]);
  }
  const handles = Buffer.concat([block([]), block(index)], 40);
  return Buffer.concat([...parts, handles, Buffer.from('57fb808b247547db', 'hex')]);
}
