/**
 * Refuses an advertised address that leads to another node. The directory cannot tell: in a swap, a
 * node takes an address at which another one is still listed. So the node calls the address before
 * it listens, when no other node can have learned it yet, and any answer is of another process.
 */

import type {
  Introduction,
  MetadataCalls,
  NodeMembership,
} from '../../../protocols/metadata/index.js';
import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { addressOf, otherNodes } from '../directory/known-nodes.js';

/** `own` is null for an empty folder. Throws THEMIS_PORT_UNAVAILABLE. */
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

/** Null if no node answers. The node learns nothing, and so lists no one at the address `from`. */
export async function askNameless(
  calls: MetadataCalls,
  from: string,
): Promise<Introduction | null> {
  try {
    const nameless = { membership: null, plan: null, heard: [], led: [], fragments: 0 };
    return await calls.introduce({ ...nameless, address: from, zone: 'default' });
  } catch (error) {
    if (isThemisError(error)) return null;
    throw error;
  }
}

/** The number of the node that answered, unless it has no claim to the address. */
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
  // It has moved, too, and a name or a forwarded port may follow late.
  const isElsewhere = answer.address !== address;
  return isElsewhere && known !== null && addressOf(known, node) !== answer.address ? null : node;
}
