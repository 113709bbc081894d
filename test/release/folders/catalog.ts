/** The releases, and the kinds of store that the pack of each one holds. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ThemisOptions } from '../../../src/index.ts';
import type { Release } from '../builds.ts';

/** `adds` names what no earlier release could store. */
export const releases = [
  { name: '0.1.0a', commit: '7f2c824da4018e2ff42358de25f20222a86475ea', adds: [] },
  {
    name: '0.1.0b',
    commit: '01a06ffdcb74c6408a3355f14ed076d401b8eda3',
    adds: ['backups', 'nodes', 'sagas', 'transactions', 'versions'],
  },
  {
    name: '0.1.0c',
    commit: 'dcc745e3c666522e1b40ddc54b69f1b5893da2e2',
    adds: ['archives', 'leases and positions', 'sagas in backups'],
  },
  {
    name: '0.2.0',
    commit: '1ca27a3d47d49cd73764bbfe1d3ac3cc102d5f7f',
    adds: ['compressed archives', 'linked snapshots'],
  },
  { name: '0.3.0', commit: 'c04613983d104bdd944de62b31d0ba2f221b714c', adds: ['modules'] },
  { name: '0.4.0', commit: '3999d65980aeb4b77f25f2ead13a4dc96bf268b2', adds: ['migrations'] },
  { name: '0.5.0', commit: '92ebf6cd7964a6392f65e0b72f2570440e09f7bc', adds: [] },
  { name: '0.6.0', commit: 'f554c62b8eac2293fd98d3fa03ec2e1edfe42e2e', adds: [] },
] as const;

export function releaseNamed(name: string): Release {
  const release = releases.find((one) => one.name === name);
  if (release === undefined) throw new RangeError(`catalog.ts lacks the release ${name}.`);
  return release;
}

export type Feature = (typeof releases)[number]['adds'][number];
export type Features = ReadonlySet<Feature>;

export function featuresOf(release: string): Features {
  const count = releases.findIndex(({ name }) => name === release) + 1;
  return new Set(releases.slice(0, count).flatMap(({ adds }) => adds));
}

export function packOf(release: string): string {
  return fileURLToPath(new URL(`${release}.pack`, import.meta.url));
}

/**
 * Each kind is a top folder of the pack. It has `facts.json`, the store in `store` or its nodes in
 * `n1` to `n3`, and perhaps `backup`, `archive` and its `key`, and devices.
 */
export type Kind = 'plain' | 'devices' | 'replicas' | 'nodes';

export function kindsOf(features: Features): Kind[] {
  return ['plain', 'devices', 'replicas', ...(features.has('nodes') ? ['nodes' as const] : [])];
}

/** The first of seven ports, below those that the system hands out. Nodes remember theirs. */
export function portOf(release: string): number {
  return 21_700 + 10 * releases.findIndex(({ name }) => name === release);
}

export function nodeAddressesOf(release: string): string[] {
  return [1, 2, 3, 4, 5, 6].map((at) => `127.0.0.1:${portOf(release) + at}`);
}

export const hasBackup = (kind: Kind, features: Features): boolean => {
  return features.has('backups') && kind !== 'devices';
};

/** A small log, so that a store has snapshots and several segments. */
const smallLog = { segmentBytes: 2 ** 20, snapshotLogBytes: 2 ** 17 };

/** The options with which the release created the store, apart from `pathsOf`. */
export const settings: Readonly<Record<Exclude<Kind, 'nodes'>, ThemisOptions>> = {
  plain: {},
  devices: {
    ...smallLog,
    redundancy: '2+1',
    redundancyByPrefix: { 'fixed/mirrored/': 'MIRROR:2' },
  },
  // A value of a replica of 0.1.0a must fit a segment.
  replicas: { ...smallLog, segmentBytes: 2 ** 22, replicas: 3, shards: 2 },
};

/** The options that name something outside the store, and so change when its folder moves. */
export function pathsOf(kind: Kind, features: Features, folder: string): ThemisOptions {
  if (kind === 'devices') return { devices: ['a', 'b', 'c'].map((name) => join(folder, name)) };
  if (kind === 'nodes' || !features.has('archives')) return {};
  const archive = join(folder, 'archive');
  // The pack cannot compress what is encrypted.
  const isEncrypted = kind === 'replicas' && features.has('compressed archives');
  return isEncrypted ? { archive, archiveKeyFile: join(folder, 'key') } : { archive };
}
