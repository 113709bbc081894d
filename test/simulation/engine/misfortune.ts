/** Faults of a node's folder while no process runs. */
import { ThemisError } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { damage } from '../disk-damage.ts';
import { type EngineDisk, location } from './engine-disk.ts';

export interface Befallen {
  readonly disk: EngineDisk;
  /** The disk as it was when an earlier process ended, or null. */
  readonly older: EngineDisk | null;
  readonly node: number;
  readonly nodes: number;
  readonly groups: number;
}

type Misfortune = (befallen: Befallen, draw: RandomStream) => string;

const folderOf = (node: number): string => `${location}/node-${node}`;

const lost: Misfortune = ({ disk, node }) => {
  disk.remove(folderOf(node));
  return 'is lost';
};

const putBack: Misfortune = ({ disk, older, node }) => {
  if (older?.files.stat(folderOf(node)) == null) return 'has no older copy';
  disk.putBack(folderOf(node), older);
  return 'is as it was before';
};

const emptied: Misfortune = ({ disk, node }) => {
  const log = `${folderOf(node)}/log`;
  if (disk.files.stat(log) === null) return 'has no log';
  disk.remove(log);
  return 'has lost its log';
};

const misfortunes: readonly Misfortune[] = [
  ({ disk, older, node }, draw) => {
    return damage(disk.files, older?.files ?? null, draw, folderOf(node)) ?? 'nothing to damage';
  },
  lost,
  putBack,
  emptied,
  ({ disk, node, groups }, draw) => {
    const path = `${folderOf(node)}/shards/group-${draw.below(groups)}/state`;
    if (!disk.stores.exists(path)) return 'has no state to damage';
    disk.stores.refuse(path, new ThemisError('THEMIS_STATE_CORRUPT', 'It is damaged.'));
    return `has a damaged state ${path}`;
  },
  ({ disk }) => {
    if (disk.files.stat(`${location}/cluster`) === null) return 'is whole';
    disk.files.unlink(`${location}/cluster`);
    disk.files.syncDirectory(location);
    return 'is whole, and the file cluster is gone';
  },
];

/** Returns what happened, in words. */
export function befall(befallen: Befallen, draw: RandomStream): string {
  const misfortune = misfortunes[draw.below(misfortunes.length)] as Misfortune;
  return `node ${befallen.node} ${misfortune(befallen, draw)}`;
}

/** The node does not know any more what it promised and accepted. */
export function forget(befallen: Befallen, draw: RandomStream): string {
  const misfortune = [lost, putBack, putBack, emptied][draw.below(4)] as Misfortune;
  return `node ${befallen.node} ${misfortune(befallen, draw)}`;
}
