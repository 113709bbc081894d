/** The folder of an embedded cluster: checks whether it may be created, and finds its manifest. */
import { ThemisError } from '../../../runtime/base/index.js';
import type { ValidatedOptions } from '../../../runtime/config/index.js';
import { isIgnoredName, makeWithParents } from '../../../runtime/io/index.js';
import { identityBytes } from '../../../storage/wal/index.js';
import { type Backend, isEmptyFolder, isNameOfNewFolder } from '../../../store/core/index.js';
import { portsOf } from '../../replica/index.js';
import { clusterName, holdsCluster, isNodeName } from './cluster-folder.js';
import { type FoundCluster, findCluster } from './found-cluster.js';

/** Checks that a cluster exists or may be created; creates the folder if it is missing. */
export function prepareLocation(
  { fileSystem }: Pick<Backend, 'fileSystem'>,
  options: ValidatedOptions,
): void {
  const { location } = options;
  const found = fileSystem.stat(location);
  if (found === null) {
    if (!options.createIfMissing) throw invalid(`${location} does not exist.`);
    makeWithParents(fileSystem, location);
    return;
  }
  if (found.kind !== 'directory') throw invalid(`${location} is not a folder.`);
  const names = fileSystem.list(location);
  if (names.includes('identity')) {
    const stray = names.filter((name) => name === clusterName || isNodeName(name));
    const advice =
      stray.length > 0 ? `move ${stray.join(', ')} out of it` : 'open it without that option';
    throw invalid(`${location} holds a database without replicas; ${advice}.`);
  }
  const isCluster = holdsCluster(fileSystem, location);
  if (isCluster && options.errorIfExists) {
    throw invalid(`${location} already exists, and errorIfExists is true.`);
  }
  if (isCluster) return;
  const known = ['lock', 'cluster.partial'];
  // A plain store or a node whose first start failed leaves its empty folders.
  const isLeft = (name: string): boolean =>
    isNameOfNewFolder(name) && isEmptyFolder(fileSystem, `${location}/${name}`);
  const unknown = names.find(
    (name) => !known.includes(name) && !isNodeName(name) && !isIgnoredName(name) && !isLeft(name),
  );
  if (unknown !== undefined) throw invalid(`${location} holds ${unknown}, but no cluster.`);
  if (!options.createIfMissing) throw invalid(`${location} holds no cluster.`);
}

/** The existing cluster, or a new one built from the options. Writes nothing. */
export function findOrCreate(backend: Backend, options: ValidatedOptions): FoundCluster {
  const { location, replicas, shards } = options;
  const found =
    findCluster(portsOf(backend), location) ?? newCluster(backend, replicas ?? 1, shards ?? 1);
  const { manifest } = found;
  const isOther = replicas !== undefined && replicas !== manifest.nodes;
  if (isOther || (shards !== undefined && shards + 1 !== manifest.groups)) {
    const is = `${manifest.nodes} replicas and ${manifest.groups - 1} shards`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', `${location} is a cluster of ${is}.`);
  }
  return found;
}

function newCluster({ random }: Backend, nodes: number, shards: number): FoundCluster {
  const id = new Uint8Array(identityBytes);
  random.stream('cluster id').fill(id);
  const incarnations = new Array<number>(nodes).fill(1);
  const shape = { nodes, groups: shards + 1, incarnations, starts: [], isTakenOver: false };
  const manifest = {
    clusterId: Buffer.from(id).toString('hex'),
    state: 'creating',
    ...shape,
  } as const;
  return { manifest, isManifestLost: false };
}

function invalid(what: string): ThemisError {
  return new ThemisError('THEMIS_FOLDER_INVALID', `${what} Choose another location.`);
}
