/**
 * Decides which writes the groups of a node accept, from the space levels of their voters.
 *
 *   each group here has a quorum with room   a full node stores nothing more, and catches up later
 *   a group has no such quorum               its leader accepts only deletes, and full members
 *                                            journal the leader's entries like deletes
 *
 * So a group without room behaves as a plain store does, which is a group of one voter.
 */

import type { Membership } from '../../../protocols/consensus/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { spaceLevels } from '../../../storage/wal/index.ts';
import type { DiskWatch } from '../../../store/core/index.ts';

/** The storage of the other nodes, as gossip reports it. */
export interface PeerDisks {
  /** Nodes at `deletesOnly` or above. */
  readonly fullNodes: ReadonlySet<number>;
  /** Nodes at `electionsOnly` or above. */
  readonly exhaustedNodes: ReadonlySet<number>;
  /** Sends this node's state to the others. */
  round(): Promise<void>;
}

export interface DiskRoomDeps {
  readonly node: number;
  readonly disk: DiskWatch;
  readonly peers: PeerDisks | undefined;
  readonly groups: () => number;
  readonly membersOf: (group: number) => Membership['members'];
  readonly hears: (node: number) => boolean;
}

/** Exempt from refusals: the directory is small, and adding a node is a way out of a full disk. */
const metadataGroup = 0;

export class DiskRoom {
  readonly disk: DiskWatch;
  readonly #deps: DiskRoomDeps;

  constructor(deps: DiskRoomDeps) {
    this.disk = deps.disk;
    this.#deps = deps;
  }

  /** Whether this disk is full, and some group cannot commit without it or another full one. */
  get isNeededWhileFull(): boolean {
    if (this.disk.level === spaceLevels.ok) return false;
    for (let group = 0; group < this.#deps.groups(); group++) {
      if (this.needsFullDisks(group)) return true;
    }
    return false;
  }

  /** Whether a reachable voter of the group is full, and those with room are no majority. */
  needsFullDisks(group: number): boolean {
    const voters = this.#deps.membersOf(group).filter(({ role }) => role === 'voter');
    const reachable = this.#reachableVoters(group);
    const roomy = reachable.filter((node) => !this.#isFullAt(node)).length;
    return roomy < reachable.length && 2 * roomy <= voters.length;
  }

  /** Throws THEMIS_DISK_FULL unless the group's leader may propose more than deletes. */
  checkGrowth(group: number): void {
    if (this.disk.level === spaceLevels.ok && !this.#deps.peers?.fullNodes.size) return;
    if (group === metadataGroup || !(this.needsFullDisks(group) || this.isNeededWhileFull)) return;
    const full = this.#reachableVoters(group).filter((node) => this.#isFullAt(node));
    const message =
      `No space is left for shard ${group}: the disk of node ${full.join(', ')} is full. Delete ` +
      'entries or free space, then write again.';
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  /**
   * Throws THEMIS_DISK_FULL unless the group's leader may propose deletes. Elections need the rest
   * of each voter's log, and scans would wait for a delete that cannot be committed.
   */
  checkDeletes(group: number): void {
    const { node: own, peers } = this.#deps;
    const isOwnExhausted = this.disk.level >= spaceLevels.electionsOnly;
    if ((!isOwnExhausted && !peers?.exhaustedNodes.size) || group === metadataGroup) return;
    const others = this.needsFullDisks(group) ? this.#reachableVoters(group) : [];
    const exhausted = others.filter((node) => peers?.exhaustedNodes.has(node));
    if (isOwnExhausted && this.isNeededWhileFull) exhausted.unshift(own);
    if (exhausted.length === 0) return;
    const message =
      `No space is left for shard ${group}, not even for deletes: other files have filled the ` +
      `disk of node ${exhausted.join(', ')}. Free space there, then write again.`;
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  /**
   * Whether to drop the entries of a group that can commit without this node. They would use up
   * the space that this disk has left for the groups that cannot.
   */
  declines(group: number): boolean {
    return group !== metadataGroup && this.isNeededWhileFull && !this.needsFullDisks(group);
  }

  #reachableVoters(group: number): number[] {
    const { membersOf, hears } = this.#deps;
    return membersOf(group).flatMap(({ node, role }) =>
      role === 'voter' && hears(node) ? node : [],
    );
  }

  #isFullAt(node: number): boolean {
    const { node: own, peers } = this.#deps;
    return node === own ? this.disk.level > spaceLevels.ok : peers?.fullNodes.has(node) === true;
  }
}
