/** Every file header carries the identity, so that a node never uses another node's files. */
import { bufferOf, ThemisError } from '../../runtime/base/index.ts';

export const identityBytes = 16;

export interface Identity {
  /** 16 random bytes, the same on all nodes of a cluster. */
  readonly clusterId: Uint8Array;
  /** 16 random bytes of this node alone. */
  readonly nodeId: Uint8Array;
  /** The replica's group, in its state and snapshots. A file that names none fits any group. */
  readonly group?: number | undefined;
}

export function isSame(one: Identity, other: Identity): boolean {
  const equals = (part: 'clusterId' | 'nodeId') => bufferOf(one[part]).equals(other[part]);
  return equals('clusterId') && equals('nodeId');
}

/** Throws THEMIS_FOLDER_FOREIGN when `found`, read from the file `path`, is not `expected`. */
export function checkIdentity(path: string, found: Identity, expected: Identity): void {
  for (const part of ['clusterId', 'nodeId'] as const) {
    if (bufferOf(found[part]).equals(expected[part])) continue;
    const what = part === 'clusterId' ? 'cluster' : 'node';
    const [its, own] = [found, expected].map((one) => bufferOf(one[part]).toString('hex'));
    throw new ThemisError(
      'THEMIS_FOLDER_FOREIGN',
      `${path} belongs to ${what} ${its}, but this folder is of ${what} ${own}. ` +
        "Put the folder's own files back, or move the foreign file away.",
    );
  }
  const isNamed = found.group !== undefined && expected.group !== undefined;
  if (!isNamed || found.group === expected.group) return;
  throw new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `${path} belongs to group ${found.group}, not to group ${expected.group}. Put the files of ` +
      'each group back into its folder. A node that has peers joins anew if its folder is moved ' +
      'away; keep that folder: it may hold the only copy.',
  );
}
