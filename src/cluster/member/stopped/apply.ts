/**
 * Opens the logs of stopped nodes in this process, and applies a plan (plan.ts) to them:
 *
 *   1  mark    record durably that a recovery has begun
 *   2  fence   each node stores that the absent nodes may not start with their data
 *   3  force   the node with the best log of a group becomes its only voter
 *   4  raise   versions jump above those of the lost writes
 *   5  unmark
 *
 * Each step can be repeated, so the mark is all that an interrupted recovery needs. The caller
 * performs step 1, and steps 4 and 5 once the groups have leaders. A store with replicas has its
 * mark in the file `cluster`, and resumes at the next open. A node of processes has the file
 * `recovering`, and refuses to start until the command is run again.
 */

import type { NodeMembership, NodeStart } from '../../../protocols/metadata/index.ts';
import { assert, must, ThemisError, Undo } from '../../../runtime/base/index.ts';
import { type FileSystem, MemoryNetwork, setImmediate } from '../../../runtime/io/index.ts';
import {
  divergedName,
  type GroupLogs,
  NodeEngine,
  type NodeEngineDeps,
  NodeFolder,
  type NodeMachine,
  type OpenedLogs,
} from '../../replica/index.ts';
import { fenceBoot, newestStarts } from '../directory/handshake.ts';
import type { ForcedLog } from './plan.ts';
import { isRecovering, type StoppedFolder } from './survey.ts';

/** Throws THEMIS_FOLDER_INVALID for a folder whose recovery was interrupted. */
export function refuseRecovering(fileSystem: FileSystem, directory: string): void {
  if (!isRecovering(fileSystem, directory)) return;
  const advice = 'Run themis cluster recover again, with the same folders.';
  const message = `The recovery of ${directory} was interrupted. ${advice}`;
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}

/** Removes a file, if it exists, and syncs its folder. */
export function unlinkDurably(fileSystem: FileSystem, directory: string, name: string): void {
  if (fileSystem.stat(`${directory}/${name}`) === null) return;
  fileSystem.unlink(`${directory}/${name}`);
  fileSystem.syncDirectory(directory);
}

export interface Fences {
  readonly absent: readonly { readonly node: number }[];
  /** Changes each membership before the fences are added. */
  readonly update?: (membership: NodeMembership) => NodeMembership;
}

interface StoppedNode {
  readonly directory: string;
  membership: NodeMembership;
  readonly engine: NodeEngine;
}

/** Lets the nodes reach each other. Without links, no node sends anything to another. */
export type StoppedLinks = Pick<NodeEngineDeps, 'peerOf'>;

/**
 * Invariants: no two nodes have one number; a folder is written only under its lock; and no log is
 * forced before every node has stored the fences, except in a scratch copy.
 */
export class StoppedNodes {
  readonly #machine: NodeMachine;
  readonly #links: StoppedLinks | null;
  readonly #locks = new Map<string, NodeFolder>();
  readonly #nodes: StoppedNode[] = [];
  #network = new MemoryNetwork({ defer: setImmediate });

  /** The caller calls `close`, also after a failure. */
  constructor(machine: NodeMachine, links: StoppedLinks | null) {
    this.#machine = machine;
    this.#links = links;
  }

  get engines(): NodeEngine[] {
    return this.#nodes.map(({ engine }) => engine);
  }

  get logs(): OpenedLogs {
    return { backend: this.#machine, nodes: this.engines.map(({ node }) => node) };
  }

  /** Throws like `NodeFolder.open`. */
  async lock(directory: string): Promise<void> {
    this.#locks.set(directory, await NodeFolder.open(directory, this.#machine));
  }

  /** Opens the log of a folder, and changes no entry. Throws like `NodeEngine.open`. */
  async open({ directory, membership }: StoppedFolder): Promise<void> {
    const isNew = this.engines.every(({ node }) => node.self.node !== membership.self.node);
    assert(isNew, 'the survey admits one folder for each node');
    const engine: NodeEngine = await NodeEngine.open({
      directory,
      membership,
      machine: this.#machine,
      options: {},
      network: this.#links === null ? new MemoryNetwork({ defer: setImmediate }) : this.#network,
      others: () => {
        const others = this.engines.filter((one) => one !== engine && one.node.isRunning);
        return this.#links === null ? [] : others.map(({ largeValues }) => largeValues.fragments);
      },
      wanted: () => null,
      slots: () => membership.slots,
      peerOf: (shard) => {
        if (this.#links !== null) return this.#links.peerOf(shard);
        throw new ThemisError('THEMIS_UNAVAILABLE', 'The cluster is being recovered.');
      },
      changed: () => undefined,
      failed: () => undefined, // `start` and the calls to the node reject.
    });
    this.#nodes.push({ directory, membership, engine });
  }

  /** Step 2. */
  async fence({ absent, update = (same) => same }: Fences): Promise<void> {
    for (const node of this.#nodes) {
      node.membership = fenced(update(node.membership), absent);
      const folder = must(this.#locks.get(node.directory), 'a folder is locked before a write');
      await folder.write(node.membership);
      // The nodes that contradicted this log are fenced.
      unlinkDurably(this.#machine.fileSystem, node.directory, divergedName);
    }
  }

  /** Step 3. Starts the nodes that have a forced log; with links, all nodes. */
  async force(forced: readonly ForcedLog<GroupLogs>[]): Promise<void> {
    const states = forced.map(({ logs }) => ({ logs, state: logs.force() }));
    for (const engine of this.engines) {
      const own = states.filter(({ logs }) => logs.node === engine.node.self.node);
      if (own.length === 0 && this.#links === null) continue;
      await engine.node.start(new Map(own.map(({ logs, state }) => [logs.group, state])));
    }
  }

  /** Stops the nodes, and opens their logs again with this number of groups. */
  async reopen(groups: number): Promise<void> {
    const nodes = [...this.#nodes];
    await this.#stopping(new Undo()).run();
    this.#network = new MemoryNetwork({ defer: setImmediate });
    for (const { directory, membership } of nodes) {
      await this.open({ directory, membership: { ...membership, groups } });
    }
  }

  close(): Promise<void> {
    const undo = new Undo();
    for (const folder of this.#locks.values()) undo.add(() => folder.close());
    this.#locks.clear();
    return this.#stopping(undo).run();
  }

  #stopping(undo: Undo): Undo {
    for (const { engine } of this.#nodes.splice(0)) undo.add(() => engine.stop());
    return undo;
  }
}

/**
 * Absent nodes become LOST, so that no start waits for them. Revision 0 makes the node read the
 * directory again, which may have lost its newest records.
 */
function fenced(membership: NodeMembership, absent: Fences['absent']): NodeMembership {
  const isAbsent = (node: number): boolean => absent.some((one) => one.node === node);
  const fences = [...membership.nodes, ...membership.starts]
    .filter(({ node }) => isAbsent(node))
    .map(({ node, incarnation }): NodeStart => ({ node, incarnation, boot: fenceBoot }));
  return {
    ...membership,
    revision: 0,
    nodes: membership.nodes.map((record) => {
      return isAbsent(record.node) ? { ...record, state: 'LOST' } : record;
    }),
    starts: fences.reduce((starts, fence) => newestStarts(starts, [fence]), membership.starts),
  };
}
