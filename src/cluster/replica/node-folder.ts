/**
 * The folder of a node. Beside the files of every store (folder-kind.ts) it holds the file `node`:
 * the node's name, and its copy of the cluster's directory.
 *
 *   offset  size  field
 *        0    16  magic "THEMISND", format version, checksum algorithm
 *       16     4  length of the text, little-endian
 *       20     n  NodeMembership as JSON; the slot map in base64, and from the first start on
 *                 `nodeId`: that of the folder's identity, in hexadecimal
 *                 zeros up to a whole number of blocks of 4 KiB
 *  end - 4     4  CRC32C of everything before
 *
 * The version is 4 once the cluster has this release's feature level, so that the previous release
 * refuses the folder. Until then it is 3. Versions 1 and 2 have the same fields.
 *
 * It is written aside, synced and renamed, so that a crash leaves the old one or the new one.
 */

import {
  clusterLevel,
  featureLevel,
  type NodeMembership,
  SlotMap,
} from '../../protocols/metadata/index.ts';
import {
  type FileRepairListener,
  isThemisError,
  messageOf,
  ThemisError,
  viewOf,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { coded, readSmallFile, stateSpaceOf, systemFailure } from '../../runtime/io/index.ts';
import { checkSeal, type Kernel, sealBlock } from '../../runtime/kernel/index.ts';
import { type FolderFiles, removeUnusedTables } from '../../storage/tables/index.ts';
import {
  prepareSnapshots,
  releaseReserve,
  spendReserve,
  superblockPath,
} from '../../storage/wal/index.ts';
import {
  checkFolderAt,
  identityIn,
  identityName,
  nodeFileName,
  prepareFolder,
  rejoinAdvice,
  stateDirectory,
} from '../../store/core/index.ts';
import { lastBootOf, requireMovable, setAside } from './lost-nodes.ts';
import type { NodeMachine } from './node-machine.ts';
import { portsOf } from './sealed-file.ts';

const magic = 'THEMISND';
const versions = { first: 1, previous: 3, raised: 4 };
const textOffset = 20;
const crcBytes = 4;

interface NodeFile {
  readonly membership: NodeMembership;
  /** The id in the folder's identity. Absent before the first start, and in old folders. */
  readonly nodeId: string | undefined;
}

export function shardFolder(nodeDirectory: string, group: number): string {
  return `${nodeDirectory}/shards/group-${group}`;
}

/**
 * Reads the file `node` of a folder that is not locked; null when it is missing or damaged. Throws
 * THEMIS_FORMAT_NEWER and the system's errors.
 */
export function readNodeFile(ports: FolderFiles, directory: string): NodeMembership | null {
  const path = `${directory}/${nodeFileName}`;
  const found = ports.fileSystem.stat(path);
  if (found?.kind !== 'file' || found.bytes > limits.nodeFileBytesMax) return null;
  const block = readSmallFile(ports.fileSystem, path);
  try {
    return block && decodeMembership(path, block, ports.kernel).membership;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_FOLDER_INVALID')) return null;
    throw error;
  }
}

/**
 * Invariants: the folder is locked from `open` until `close`; the file `node` is replaced
 * atomically, and names the identity beside it once there is one.
 */
export class NodeFolder {
  readonly directory: string;
  readonly #machine: NodeMachine;
  readonly #unlock: () => Promise<void>;
  #nodeId: string | undefined;

  /** Creates the folder if it is missing. Throws LEVEL_LOCKED, THEMIS_FOLDER_INVALID, THEMIS_IO. */
  static async open(directory: string, machine: NodeMachine): Promise<NodeFolder> {
    const options = { location: directory, createIfMissing: true, errorIfExists: false };
    coded(`Opening ${directory}`, () => prepareFolder(machine, options));
    const unlock = await machine.lock(directory);
    try {
      removeLeftovers(portsOf(machine), directory);
      // On a full disk, free space for the file `node`, which a start writes before the log opens.
      if (!spendReserve(machine.fileSystem, directory, 0))
        releaseReserve(machine.fileSystem, directory);
    } catch (error) {
      await unlock();
      throw systemFailure(`Opening ${directory}`, error);
    }
    return new NodeFolder(directory, machine, unlock);
  }

  /** Deletes the reserve and the leftover files of a closed folder. Throws like `open`. */
  static async releaseReserve(directory: string, machine: NodeMachine): Promise<void> {
    const folder = await NodeFolder.open(directory, machine);
    try {
      releaseReserve(machine.fileSystem, directory, Number.POSITIVE_INFINITY);
    } finally {
      await folder.close();
    }
  }

  private constructor(directory: string, machine: NodeMachine, unlock: () => Promise<void>) {
    this.directory = directory;
    this.#machine = machine;
    this.#unlock = unlock;
  }

  /** Null for a new folder. Throws THEMIS_FOLDER_INVALID, _FOREIGN, THEMIS_FORMAT_NEWER, _IO. */
  async read(): Promise<NodeMembership | null> {
    const path = this.#path;
    const { files, fileSystem, kernel } = this.#machine;
    try {
      const { kind } = checkFolderAt('node', fileSystem, this.directory);
      const block = await files.read(path, limits.nodeFileBytesMax);
      if (block === null && kind !== 'node') return null;
      return this.#checkOwner(decodeMembership(path, block ?? new Uint8Array(0), kernel.kernel));
    } catch (error) {
      throw systemFailure(`Reading ${path}`, error);
    }
  }

  /** Resolves when the file is durable. A failure is typed, and leaves the old file. */
  async write(membership: NodeMembership): Promise<void> {
    const { files, fileSystem, kernel } = this.#machine;
    const block = encodeMembership({ membership, nodeId: this.#identity() }, kernel.kernel);
    try {
      await files.replace(this.#path, block).catch((error: unknown) => {
        // Worth the reserve: other nodes cannot start until this file records their start.
        const isFull = isThemisError(systemFailure('Writing', error), 'THEMIS_DISK_FULL');
        if (!isFull || !spendReserve(fileSystem, this.directory, 2 * block.length)) throw error;
        return files.replace(this.#path, block);
      });
    } catch (error) {
      throw systemFailure(`Writing ${this.#path}`, error);
    }
  }

  /** Like `lastBootOf`, with system errors as THEMIS_IO. */
  lastBoot(repaired?: FileRepairListener): number | string {
    const what = `Reading ${superblockPath(this.directory)}`;
    return coded(what, () => lastBootOf({ ...portsOf(this.#machine), repaired }, this.directory));
  }

  /** Throws if `clear` would be refused. `why` is the cause of the rejoin, for the message. */
  requireClearable(why: string): void {
    coded(`Reading ${this.directory}`, () => requireMovable(this.#machine, this.directory, why));
  }

  /** Moves the node's data into `lost/`. Throws like `setAside`, THEMIS_IO and THEMIS_DISK_FULL. */
  clear(): void {
    const { directory } = this;
    this.#nodeId = undefined;
    coded(`Moving old data of ${directory} aside`, () => setAside(this.#machine, directory));
  }

  close(): Promise<void> {
    return this.#unlock();
  }

  /** Refuses the file of another node, with which this log would vote under that node's name. */
  #checkOwner({ membership, nodeId }: NodeFile): NodeMembership {
    if (nodeId === undefined || nodeId === (this.#identity() ?? nodeId)) return membership;
    const message =
      `${this.#path} is of node ${membership.self.node}, and ${identityName} beside it of ` +
      `another node or incarnation. Put the folder's own files back. ${rejoinAdvice}`;
    throw new ThemisError('THEMIS_FOLDER_FOREIGN', message);
  }

  /** Undefined while the folder has no sound identity. */
  #identity(): string | undefined {
    const { fileSystem, kernel } = this.#machine;
    this.#nodeId ??= coded(`Reading ${this.directory}/${identityName}`, () => {
      const found = identityIn(fileSystem, this.directory, kernel.kernel);
      return found === null ? undefined : Buffer.from(found.nodeId).toString('hex');
    });
    return this.#nodeId;
  }

  get #path(): string {
    return `${this.directory}/${nodeFileName}`;
  }
}

/**
 * Each state cleans its folder when it opens. On a full disk that is too late: the leftovers of a
 * later state may take the space that an earlier state needs to open.
 */
function removeLeftovers({ fileSystem, kernel }: FolderFiles, directory: string): void {
  for (let group = 0; fileSystem.stat(shardFolder(directory, group)) !== null; group++) {
    const space = fileSystem.space(directory);
    if (space.freeBytes >= stateSpaceOf(space)) return;
    const folder = shardFolder(directory, group);
    removeUnusedTables(fileSystem, stateDirectory(folder), kernel);
    prepareSnapshots(fileSystem, folder);
  }
}

function encodeMembership({ membership, nodeId }: NodeFile, kernel: Kernel): Uint8Array {
  const { slots } = membership;
  const map = slots === null ? null : Buffer.from(slots.encode()).toString('base64');
  const text = Buffer.from(JSON.stringify({ ...membership, slots: map, nodeId }));
  const blocks = Math.ceil((textOffset + text.length + crcBytes) / limits.blockBytes);
  const block = new Uint8Array(blocks * limits.blockBytes);
  viewOf(block).setUint32(16, text.length, true);
  block.set(text, textOffset);
  const isRaised = clusterLevel(membership) >= featureLevel;
  sealBlock(kernel, block, { magic, version: isRaised ? versions.raised : versions.previous });
  return block;
}

function decodeMembership(path: string, block: Uint8Array, kernel: Kernel): NodeFile {
  const isWhole = block.length >= limits.blockBytes;
  const sealOf = (version: number) => checkSeal(kernel, block, { magic, version });
  let seal = isWhole ? sealOf(versions.first) : ({ kind: 'bad' } as const);
  if (seal.kind === 'newer' && seal.version <= versions.raised) seal = sealOf(seal.version);
  if (seal.kind === 'newer') {
    const message = `${path} has format ${seal.version}; start it with the newer Themis.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  }
  try {
    if (seal.kind === 'bad')
      throw new ThemisError('THEMIS_FOLDER_INVALID', 'its checksum is wrong');
    const length = viewOf(block).getUint32(16, true);
    const text = Buffer.from(block.subarray(textOffset, textOffset + length)).toString();
    const { slots, nodeId, ...rest } = JSON.parse(text);
    const map = slots === null ? null : SlotMap.decode(Buffer.from(slots, 'base64'));
    return { membership: { ...rest, slots: map }, nodeId };
  } catch (error) {
    const message = `${path} is damaged (${messageOf(error)}). ${rejoinAdvice}`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message, error);
  }
}
