/** A starting node calls its advertised address before it listens. */

import {
  featureLevel,
  type Introduction,
  type MetadataCalls,
  type NodeMembership,
} from '../../../protocols/metadata/index.ts';
import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { addressOf, otherNodes } from '../directory/known-nodes.ts';

/**
 * Throws THEMIS_PORT_UNAVAILABLE if the advertised address leads to another node. The directory
 * cannot show that: in a swap, a node takes an address at which another is still listed. Since this
 * node does not listen yet, any answer is from another process. `own` is null for an empty folder.
 */
export async function refuseTakenAddress(
  address: string,
  own: NodeMembership | null,
  callsOf: (address: string) => MetadataCalls,
): Promise<void> {
  const isShared = otherNodes(own).some((one) => one.address === address && one.state !== 'LEFT');
  if (own !== null && addressOf(own, own.self.node) === address && !isShared) return;
  const answer = await askNameless(callsOf(address), address);
  const holder = answer && holderOf(address, own, answer);
  if (holder === null) return;
  const advice = 'Give this node an address of its own, or stop or move that one first.';
  const message = `advertise is ${address}, where node ${holder} answers. ${advice}`;
  throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message);
}

/** Introduces itself without a membership, so that the peer stores nothing. Null for no answer. */
async function askNameless(calls: MetadataCalls, from: string): Promise<Introduction | null> {
  try {
    const nameless = { membership: null, plan: null, heard: [], led: [], fragments: 0 };
    return await calls.introduce({ ...nameless, address: from, zone: 'default', featureLevel });
  } catch (error) {
    if (isThemisError(error)) return null;
    throw error;
  }
}

/** The number of the node that answered; null if that node has no claim to the address. */
function holderOf(
  address: string,
  own: NodeMembership | null,
  answer: Introduction,
): number | null {
  const other = answer.membership;
  if (other === null) return null;
  const { node } = other.self;
  const known = own?.clusterId === other.clusterId ? own : null;
  // The handshake deals with a second process of this node.
  if (known?.self.node === node) return null;
  const records = [...other.nodes, ...(known?.nodes ?? [])].filter((one) => one.node === node);
  if (records.some(({ state, isFenced }) => state === 'LEFT' || isFenced)) return null;
  // The other node has moved too, and a DNS name or a forwarded port may still lead to it.
  const isElsewhere = answer.address !== address;
  return isElsewhere && known !== null && addressOf(known, node) !== answer.address ? null : node;
}
