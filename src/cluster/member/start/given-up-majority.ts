/**
 * Refuses to start a recovered folder while the nodes that it gave up run as a cluster, as they do
 * beside a copy that was recovered as an exercise. Its first introduction would fence them, and
 * their writes since the copy would be gone. So the node asks them before it listens.
 */

import type {
  Introduction,
  MetadataCalls,
  NodeMembership,
} from '../../../protocols/metadata/index.js';
import { isPresent } from '../../../protocols/metadata/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { isFenced } from '../directory/handshake.js';
import { askNameless } from './taken-address.js';

/** `address` is this node's. Throws LEVEL_LOCKED. */
export async function refuseGivenUpMajority(
  address: string,
  own: NodeMembership,
  callsOf: (address: string) => MetadataCalls,
): Promise<void> {
  const present = own.nodes.filter(({ state }) => state !== 'LEFT');
  const givenUp = present.filter((record) => record.isFenced);
  if (2 * givenUp.length < present.length) return;
  const asked = givenUp.map((record) => askNameless(callsOf(record.address), address));
  const running = (await Promise.all(asked)).find((answer) => answer && hasMajority(own, answer));
  if (!running) return;
  throw new ThemisError(
    'LEVEL_LOCKED',
    `The recovery of this folder gave up the node at ${running.address}, which runs with a ` +
      'majority. This start would discard the writes of that cluster. If that is meant, stop its ' +
      'nodes first; otherwise start this folder only where it cannot reach them.',
  );
}

function hasMajority(own: NodeMembership, { membership: other, heard }: Introduction): boolean {
  if (other?.clusterId !== own.clusterId || !isFenced(own, other.self)) return false;
  const voters = other.nodes.filter(isPresent);
  return 2 * voters.filter(({ node }) => heard.includes(node)).length > voters.length;
}
