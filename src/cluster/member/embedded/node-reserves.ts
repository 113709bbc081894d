/**
 * Frees the reserve files of all nodes of an embedded cluster. The nodes usually share one disk,
 * and each log that closes fills its reserve from the free space. So the space that one node needs
 * to open, or that the file `cluster` needs, may be in the reserve of any other node.
 */
import { SerialQueue } from '../../../runtime/base/index.ts';
import { isShortOfSpace, logDirectory } from '../../../storage/wal/index.ts';
import { isAway, NodeFolder, type NodeMachine } from '../../replica/index.ts';
import { nodeFolder } from '../stopped/cluster-folder.ts';

/** Invariant: after any reserve was released, the nodes open one after another. */
export class NodeReserves {
  readonly #machine: NodeMachine;
  readonly #folders: readonly string[];
  /** Null while there is space for all nodes to open at once. */
  #turns: SerialQueue | null = null;

  constructor(machine: NodeMachine, location: string, nodes: number) {
    this.#machine = machine;
    this.#folders = Array.from({ length: nodes }, (_, at) => nodeFolder(location, at + 1));
  }

  /** Releases the reserves on the disks that report little space. No node may run. */
  releaseIfShort(): Promise<void> {
    const { fileSystem } = this.#machine;
    const all = this.#folders;
    return this.release(all.filter((one) => isShortOfSpace(fileSystem, one, all.length)));
  }

  /** Releases the reserves even if free space is reported, as under a quota. No node may run. */
  async release(folders = this.#folders): Promise<void> {
    for (const directory of folders) {
      try {
        if (this.#machine.fileSystem.stat(logDirectory(directory)) === null) continue;
        this.#turns ??= new SerialQueue();
        await NodeFolder.releaseReserve(directory, this.#machine);
      } catch (error) {
        // The start of the node reports its drive.
        if (!isAway(error)) throw error;
      }
    }
  }

  /** On a full disk, opens one node at a time: an open needs space before it frees any. */
  inTurn<T>(open: () => Promise<T>): Promise<T> {
    return this.#turns === null ? open() : this.#turns.take(open);
  }
}
