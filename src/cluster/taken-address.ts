/**
 * Refuses an advertised address that leads to another node. The directory cannot tell: in a swap, a
 * node takes an address at which another one is still listed. So the node calls the address before
 * it listens, when no other node can have learned it yet, and any answer is of another process.
 */
import { isThemisError, ThemisError } from '../base/index.js';
import type { Introduction, MetadataCalls, NodeMembership } from '../metadata/index.js';
import { addressOf, otherNodes } from './known-nodes.js';

/** `own` is null for an empty folder. Throws THEMIS_PORT_UNAVAILABLE. */
export async function refuseTakenAddress(
  address: string,
  own: NodeMembership | null,
  callsOf: (address: string) => MetadataCalls,
): Promise<void> {
  const isShared = otherNodes(own).some((one) => one.address === address && one.state !== 'LEFT');
  if (own !== null && addressOf(own, own.self.node) === address && !isShared) return;
  let answer: Introduction;
  try {
    // Without a membership, so that the directory does not list this node there.
    const nameless = { membership: null, plan: null, heard: [], led: [], fragments: 0 };
    answer = await callsOf(address).introduce({ ...nameless, address, zone: 'default' });
  } catch (error) {
    if (isThemisError(error)) return;
    throw error;
  }
  const holder = holderOf(address, own, answer);
  if (holder === null) return;
  const advice = 'Give this node an address of its own, or stop or move that one first.';
  const message = `advertise is ${address}, where node ${holder} answers. ${advice}`;
  throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message);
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
