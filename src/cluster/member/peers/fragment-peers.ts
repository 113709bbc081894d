/** The other nodes of the cluster that keep fragments of large values. */

import type { CallPolicy } from '../../../network/resilience/index.js';
import { RemoteFragments, RemoteNode } from '../../../network/session/index.js';
import type { NodeMembership, NodeRecord } from '../../../protocols/metadata/index.js';
import { isPresent } from '../../../protocols/metadata/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import type { FramePort } from '../../../runtime/io/index.js';
import { otherNodes } from '../directory/known-nodes.js';
import { heldByServer } from '../node-links.js';

export interface FragmentPeersDeps {
  readonly policy: CallPolicy;
  readonly openSession: (peer: NodeRecord) => FramePort;
  readonly membership: () => NodeMembership | null;
  readonly isHeard: (record: NodeRecord) => boolean;
  readonly lossesOf: (node: number) => number;
}

interface FragmentPeer {
  readonly record: NodeRecord;
  readonly remote: RemoteNode;
  readonly fragments: RemoteFragments;
}

export class FragmentPeers {
  readonly #deps: FragmentPeersDeps;
  readonly #peers = new Map<number, FragmentPeer>();

  constructor(deps: FragmentPeersDeps) {
    this.#deps = deps;
  }

  all(): RemoteFragments[] {
    const present = otherNodes(this.#deps.membership()).filter(isPresent);
    return present.map((record) => this.#peer(record).fragments);
  }

  /** Opens a session with a node. Throws THEMIS_UNAVAILABLE for an unknown one. */
  open(number: number): FramePort {
    const record = otherNodes(this.#deps.membership()).find(({ node }) => node === number);
    if (record !== undefined) return this.#deps.openSession(record);
    throw new ThemisError('THEMIS_UNAVAILABLE', `This node knows no other node ${number}.`);
  }

  close(): void {
    for (const { remote } of this.#peers.values()) remote.close();
  }

  #peer(record: NodeRecord): FragmentPeer {
    const { node: number, address, state } = record;
    const known = this.#peers.get(number);
    if (known?.record.address === address && known.record.state === state) return known;
    known?.remote.close();
    const { policy, openSession, isHeard, lossesOf, membership } = this.#deps;
    const connect = (): FramePort => openSession(record);
    const remote = new RemoteNode({
      number,
      timers: policy.timers,
      hold: heldByServer,
      connect,
      lost: () => undefined,
    });
    const fragments = new RemoteFragments({
      remote,
      isLeaving: state === 'DRAINING',
      isHeard: () => isHeard(record),
      lossMark: () => {
        const start = membership()?.starts.find(({ node }) => node === number);
        return `${start?.incarnation}.${start?.boot}.${lossesOf(number)}`;
      },
      policy,
    });
    const peer = { record, remote, fragments };
    this.#peers.set(number, peer);
    return peer;
  }
}
