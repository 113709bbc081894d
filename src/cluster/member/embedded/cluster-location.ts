/** The folder of an embedded cluster: checks whether it may be created, and finds its manifest. */
import { ThemisError } from '../../../runtime/base/index.js';
import type { ValidatedOptions } from '../../../runtime/config/index.js';
import { makeWithParents } from '../../../runtime/io/index.js';
import { identityBytes } from '../../../storage/wal/index.js';
import { type Backend, checkFolderAt } from '../../../store/core/index.js';
import { portsOf } from '../../replica/index.js';
import { type FoundCluster, findCluster } from '../stopped/survey.js';

/** Checks that a cluster exists or may be created; creates the folder if it is missing. */
export function prepareLocation(
  { fileSystem }: Pick<Backend, 'fileSystem'>,
  options: ValidatedOptions,
): void {
  const { location } = options;
  const { kind } = checkFolderAt('replicas', fileSystem, location, options);
  if (kind === 'missing') makeWithParents(fileSystem, location);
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
