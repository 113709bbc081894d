/** Turns the files of a closed store into the formats that migrations.ts starts from. */
import { nodeFolder } from '../../src/cluster/member/index.ts';
import { readBlock, readNodeFile, writeBlock } from '../../src/cluster/replica/index.ts';
import { must, viewOf, writeU64 } from '../../src/runtime/base/index.ts';
import { portableKernel as kernel, sealBlock } from '../../src/runtime/kernel/index.ts';
import { writeTwin } from '../../src/storage/device/index.ts';
import type { MemoryFileSystem } from '../doubles/index.ts';

export function toIdentity1(fileSystem: MemoryFileSystem, folder: string): void {
  const block = fileSystem.bytesOf(`${folder}/identity`).slice(0, 4096);
  sealBlock(kernel, block, { magic: 'THEMISID', version: 1 });
  writeTwin(fileSystem, `${folder}/identity`, block);
}

/** The store at `/cluster` gets `cluster` and `identity` in version 1, and `member` for `node`. */
export function toFormat1({ fileSystem }: { fileSystem: MemoryFileSystem }): void {
  const ports = { fileSystem, kernel };
  const found = readBlock(ports, '/cluster/cluster', { magic: 'THEMISCL', version: 3 });
  const cluster = must(found, 'the store is closed');
  writeBlock(ports, '/cluster', 'cluster', cluster, { magic: 'THEMISCL', version: 1 });
  for (let node = 1; node <= (cluster[33] ?? 0); node++) {
    const directory = nodeFolder('/cluster', node);
    const membership = must(readNodeFile(ports, directory), 'each node has its file');
    const member = cluster.slice().fill(0, 36);
    const view = viewOf(member);
    view.setUint8(32, node);
    view.setUint32(36, membership.self.incarnation, true);
    for (const start of membership.starts) {
      view.setUint32(28 + 12 * start.node, start.incarnation, true);
      writeU64(view, 32 + 12 * start.node, start.boot);
    }
    fileSystem.unlink(`${directory}/node`);
    writeBlock(ports, directory, 'member', member, { magic: 'THEMISME', version: 1 });
    toIdentity1(fileSystem, directory);
  }
}
