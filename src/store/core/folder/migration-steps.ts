/**
 * The steps of the table in migrations.ts. Each writes one fixed format, and so shares no encoder
 * with the code that writes today's files. A step skips a file that is damaged or cannot be read:
 * the open then treats that file like any other damaged one.
 */
import { foundingTopology, type NodeStart } from '../../../protocols/metadata/index.ts';
import { readU64, viewOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type FileSystem, readSmallFile, unlessRefused } from '../../../runtime/io/index.ts';
import { checkSeal, portableKernel, sealBlock } from '../../../runtime/kernel/index.ts';
import { stateDamage } from '../../../storage/tables/index.ts';
import { clusterName, identityName, isNodeName, memberName, nodeFileName } from './folder-kind.ts';

/** The new contents of a file; null deletes it. */
export interface FileReplacement {
  readonly path: string;
  readonly bytes: Uint8Array | null;
}

const { blockBytes } = limits;

/** Version 2 has the same fields, and says that tables have parity and snapshots may be links. */
export function raiseIdentity(fileSystem: FileSystem, folder: string): FileReplacement[] {
  return raiseToVersion2(fileSystem, `${folder}/${identityName}`, 'THEMISID');
}

/** Version 2 has the same fields, and says that nodes have the file `node`. */
export function raiseCluster(fileSystem: FileSystem, location: string): FileReplacement[] {
  return raiseToVersion2(fileSystem, `${location}/${clusterName}`, 'THEMISCL');
}

function raiseToVersion2(fileSystem: FileSystem, path: string, magic: string): FileReplacement[] {
  const bytes = readIfPossible(fileSystem, path);
  if (bytes === null) return [];
  const old = [0, blockBytes]
    .map((at) => bytes.subarray(at, at + blockBytes))
    .filter((block) => isSealed(block, magic, 1));
  for (const block of old) sealBlock(portableKernel, block, { magic, version: 2 });
  return old.length === 0 ? [] : [{ path, bytes }];
}

/**
 * Replaces the file `member` of each node by the file `node`, in version 1 (node-folder.ts).
 * `member` is one 4 KiB block, with little-endian integers:
 *
 *   offset  size  field
 *        0    16  magic "THEMISME", format version 1, checksum algorithm
 *       16    16  clusterId
 *       32     1  the node's number
 *       33     1  nodes
 *       34     2  groups, the metadata shard included
 *       36     4  its incarnation
 *       40  12*n  the newest start of each node that it stored: incarnation (4), boot (8)
 *     4092     4  CRC32C of bytes [0, 4092)
 */
export function membersAsNodes(fileSystem: FileSystem, location: string): FileReplacement[] {
  return nodesIn(fileSystem, location).flatMap((folder) => {
    const path = `${folder}/${memberName}`;
    const member = readIfPossible(fileSystem, path);
    if (!isSealed(member, 'THEMISME', 1)) return [];
    const found = readIfPossible(fileSystem, `${location}/${clusterName}`);
    // A node that was away at the first open finds version 3.
    const cluster = [2, 3].some((version) => isSealed(found, 'THEMISCL', version)) ? found : null;
    // The open refuses the folder of another store, which must stay as it is.
    if (cluster !== null && !cluster.subarray(16, 32).equals(member.subarray(16, 32))) return [];
    return [
      { path: `${folder}/${nodeFileName}`, bytes: nodeFileOf(member, cluster) },
      { path, bytes: null },
    ];
  });
}

function nodeFileOf(member: Buffer, cluster: Buffer | null): Buffer {
  const [nodes, groups] = [member.readUInt8(33), member.readUInt16LE(34)];
  const addresses = Array.from({ length: nodes }, (_, at) => `node-${at + 1}`);
  const starts = addresses.map((_, at): NodeStart => {
    const incarnation = member.readUInt32LE(40 + 12 * at);
    const lowest = cluster?.readUInt32LE(40 + 4 * at) ?? 1;
    // Only `cluster` recorded the incarnations that were used up. The highest boot fences them.
    return lowest > Math.max(incarnation, 1)
      ? { node: at + 1, incarnation: lowest - 1, boot: Number.MAX_SAFE_INTEGER }
      : { node: at + 1, incarnation, boot: readU64(viewOf(member), 44 + 12 * at) };
  });
  const { slots, ...topology } = foundingTopology(addresses, groups - 1, nodes);
  const text = JSON.stringify({
    ...topology,
    slots: slots && Buffer.from(slots.encode()).toString('base64'),
    clusterId: member.toString('hex', 16, 32),
    phase: 'member',
    self: { node: member.readUInt8(32), incarnation: member.readUInt32LE(36), boot: 0 },
    groups,
    founders: nodes,
    replicas: nodes,
    revision: 0,
    starts: starts.filter(({ boot }) => boot > 0),
  });
  // The text is ASCII. The header has 20 bytes, and the checksum 4.
  const file = Buffer.alloc(Math.ceil((20 + text.length + 4) / blockBytes) * blockBytes);
  file.writeUInt32LE(text.length, 16);
  file.write(text, 20);
  sealBlock(portableKernel, file, { magic: 'THEMISND', version: 1 });
  return file;
}

/** Rewrites each corruption marker that is only a sentence (corruption-marker.ts). */
export function markersAsJson(fileSystem: FileSystem, folder: string): FileReplacement[] {
  const shards = unlessRefused(() => fileSystem.list(`${folder}/shards`)) ?? [];
  return [folder, ...shards.map((name) => `${folder}/shards/${name}`)].flatMap((owner) => {
    const path = `${owner}/state.doubt`;
    const why = readIfPossible(fileSystem, path)?.toString() ?? '';
    if (!/^\w/.test(why)) return [];
    // Its paths may contain any words, so each pattern includes the words around them.
    const deviceError =
      /: (Input\/output|I\/O) error\); |\(EIO: i\/o error, |gives an I\/O error\./;
    const damage = stateDamage(why, {
      errno: deviceError.test(why) ? 'EIO' : undefined,
      files: why.match(/\b\d{6,}\.(ldb|sst)(?=[:,)'] |'?\)|$| (is|of|or|cannot) )/g) ?? [],
      isWrongRecord: /^The state is damaged: .* failed its check;/.test(why) || undefined,
    });
    return [{ path, bytes: Buffer.from(JSON.stringify({ ...damage, why: why.slice(0, 2_000) })) }];
  });
}

export function nodesIn(fileSystem: FileSystem, location: string): string[] {
  const names = fileSystem.list(location).filter(isNodeName);
  return names.map((name) => `${location}/${name}`);
}

function readIfPossible(fileSystem: FileSystem, path: string): Buffer | null {
  return unlessRefused(() => readSmallFile(fileSystem, path));
}

/** Compares the version first, so that the open of a current folder computes no checksum. */
function isSealed(block: Buffer | null, magic: string, version: number): block is Buffer {
  if (block?.length !== blockBytes || block.readUInt32LE(8) !== version) return false;
  return checkSeal(portableKernel, block, { magic, version }).kind === 'sound';
}
