/** A repair of a file, as plain data that crosses threads. runtime/events records and counts it. */

export const repairKinds = [
  /** The file `identity` of a folder, or `cluster` of a store with replicas. */
  'identity',
  'superblock',
  'log',
  'table',
  'state',
  'snapshot',
  /** The table of devices, a device's identity, a volume's index, or the note of the scrub. */
  'device',
  /** A node has set its damaged folder aside, and copies from its peers. */
  'folder',
  /** The same for a folder that was empty, outdated or fenced. */
  'rejoin',
  /** A crash explains it, so it says nothing about the disk. */
  'crash',
] as const;

export interface FileRepair {
  readonly kind: (typeof repairKinds)[number];
  readonly path: string;
  /** The fault and its repair, as a clause that follows the path. */
  readonly what: string;
}

export type FileRepairListener = (repair: FileRepair) => void;

/** For a file that holds its contents more than once. */
export function copyRepair(kind: FileRepair['kind'], path: string): FileRepair {
  return { kind, path, what: 'a damaged copy in the file was rewritten from a sound copy' };
}
