/** Clusters of `themis node` processes in which the release and the current build meet. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ConnectOptions, NodeHealth } from '../../src/index.js';
import { previousRelease } from '../../src/protocols/metadata/index.js';
import { type Build, type Builds, has, type Release } from './builds.js';
import { Application, command, NodeProcess } from './processes.js';
import {
  operationsPerPhase,
  type Scenarios,
  smallLog,
  verifyArchive,
  verifyCopy,
  write,
  writeUntilLinked,
} from './store-scenarios.js';

type Transport = 'tls' | 'insecure';

interface Cluster {
  readonly nodes: readonly NodeProcess[];
  /** Flags that lead a command to the cluster. */
  readonly flags: readonly string[];
  connect(build: Build): Promise<Application>;
}

const shards = 4;
const newerClient = /This client is newer than its cluster/;

export function nodeScenarios(release: Release): Scenarios {
  return {
    'nodes: folders and a backup of the release, after a split': upgradeFolders,
    ...(release.name === previousRelease.version ? besidePrevious : besideOlder),
  };
}

const besidePrevious: Scenarios = {
  'client: of the release, at current nodes, with TLS': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'tls'), release);
  },
  'client: of the release, at current nodes, insecure': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'insecure'), release);
  },
  'upgrade: node by node under load': upgradeNodeByNode,
  'upgrade: nodes catch up by snapshots of the other build': catchUpBySnapshots,
};

const besideOlder: Scenarios = {
  'upgrade: node by node is refused': async ({ release, current }, root) => {
    const cluster = await found(release, root, 'insecure');
    await assert.rejects(cluster.connect(current), newerClient);
  },
};

/** Each start of a node gets the flags. */
async function found(
  build: Build,
  root: string,
  transport: Transport,
  flags: readonly string[] = [],
): Promise<Cluster> {
  const certificates = join(root, 'certs');
  const isSecure = transport === 'tls';
  if (isSecure) await command(build, 'cert', 'init', '--certs', certificates);
  const security = isSecure ? ['--certs', certificates] : ['--insecure'];
  const options: ConnectOptions = isSecure ? { certificates } : { insecure: true };
  const nodes = await NodeProcess.three(root, flags);
  const endpoints = nodes.map(({ address }) => address);
  const founding = ['--peers', endpoints.join(','), '--shards', String(shards), ...security];
  await Promise.all(nodes.map((node) => node.found(build, founding)));
  return {
    nodes,
    flags: ['--endpoints', endpoints.join(','), ...security],
    async connect(client) {
      const application = new Application(client);
      await application.run('connect', endpoints, options);
      return application;
    },
  };
}

async function useCluster(cluster: Cluster, build: Build): Promise<void> {
  const client = await cluster.connect(build);
  const versions = await client.run('fill');
  await client.run('startSagas');
  await client.run('watch', 'watched');
  await client.run('verify', versions, await write(client, 'client'));
  await client.run('settle', shards);
  await command(build, 'cluster', 'status', ...cluster.flags);
  assert.equal((await command(build, 'get', 'watched', ...cluster.flags)).trim(), 'seen');
}

/** Nodes and their client are killed at once, under load. */
async function upgradeFolders({ release, current }: Builds, root: string): Promise<void> {
  const backup = join(root, 'backup');
  const cluster = await found(release, root, 'insecure');
  const old = await cluster.connect(release);
  const versions = await old.run('fill');
  await command(release, 'shard', 'split', '1', ...cluster.flags);
  await old.run('settle', shards + 1);
  await old.run('startSagas');
  await old.run('startLoad', 'release');
  const backupLedger = await old.run('advanceLoad', operationsPerPhase);
  await old.run('backup', backup);
  const ledger = await old.run('advanceLoad', operationsPerPhase);
  await Promise.all([old, ...cluster.nodes].map((process) => process.kill()));

  await Promise.all(cluster.nodes.map((node) => node.restart(current)));
  const client = await cluster.connect(current);
  const written = { ...ledger, ...(await write(client, 'current')) };
  await client.run('verify', versions, written);
  await client.run('finishSagas');
  await client.run('settle', shards + 1);

  const restorer = new Application(current);
  await restorer.run('restore', backup, join(root, 'restored'), {});
  await verifyCopy(restorer, join(root, 'restored'), backupLedger);
  if (has(release, 'sagas in backups')) await restorer.run('finishSagas');

  // The ratchet has moved. One node is away at a time: some releases wait for a peer first.
  for (const node of cluster.nodes) {
    await node.kill();
    await assert.rejects(node.restart(release), /THEMIS_FORMAT_NEWER/);
    await node.restart(current);
  }
}

async function nodesOf(cluster: Cluster, current: Build): Promise<readonly NodeHealth[]> {
  return JSON.parse(await command(current, 'cluster', 'status', ...cluster.flags, '--json')).nodes;
}

/** `themis cluster status` names the release of each node. */
async function verifyReleases(cluster: Cluster, current: Build, names: readonly string[]) {
  // On a busy host a node can miss the deadline of a report, and then has no release.
  let nodes = await nodesOf(cluster, current);
  for (let retry = 0; retry < 5 && nodes.some(({ release }) => release === undefined); retry++) {
    nodes = await nodesOf(cluster, current);
  }
  assert.deepEqual(
    nodes.map(({ release }) => release),
    names,
  );
}

/**
 * The steps of docs/run/UPGRADES.md, while two clients of the release write and hold a lease, and
 * the nodes ship an archive. No call may fail. Two nodes go back once, before the ratchet moves.
 */
async function upgradeNodeByNode({ release, current }: Builds, root: string): Promise<void> {
  const archive = join(root, 'archive');
  const cluster = await found(release, root, 'tls', ['--archive', archive]);
  const old = await cluster.connect(release);
  const clients = [old, await cluster.connect(release)];
  const versions = await old.run('fill');
  await old.run('startSagas');
  await Promise.all(clients.map((client, i) => client.run('takeLease', `job-${i}`, 60_000)));
  await Promise.all(clients.map((client, i) => client.run('startLoad', `client-${i}`)));
  const advance = async (): Promise<void> => {
    await Promise.all(clients.map((client) => client.run('advanceLoad', operationsPerPhase)));
    await Promise.all(clients.map((client) => client.run('writeUnderLease')));
  };
  await advance();
  await assert.rejects(cluster.connect(current), newerClient);
  const names = cluster.nodes.map(() => release.name);
  const restart = async (count: number, build: Build): Promise<void> => {
    for (const [at, node] of cluster.nodes.slice(0, count).entries()) {
      await node.stop();
      await advance();
      await node.restart(build);
      await advance();
      names[at] = build.name;
      await verifyReleases(cluster, current, names);
    }
  };
  await restart(2, current);
  await assert.rejects(command(current, 'get', 'any', ...cluster.flags), newerClient);
  await restart(2, release);
  await restart(3, current);

  const upgraded = await cluster.connect(current);
  await shareModules(old, upgraded);
  const ledgers = await Promise.all(clients.map((client) => client.run('stopLoad')));
  const ledger = Object.assign(await write(upgraded, 'current'), ...ledgers);
  for (const client of [old, upgraded]) await client.run('verify', versions, ledger);
  await old.run('settle', shards);
  await upgraded.run('awaitArchive');
  await verifyArchive(current, [archive], join(root, 'restored'), ledger);
}

/** Each client queries the collection, and runs the jobs of the other. */
async function shareModules(old: Application, upgraded: Application): Promise<void> {
  await Promise.all([old.run('verifyProducts'), upgraded.run('verifyProducts')]);
  await old.run('leaveJobs');
  await upgraded.run('finishJobs');
  await upgraded.run('leaveJobs');
  await old.run('finishJobs');
}

/**
 * A node is away until the others have truncated their logs, installs their snapshot, and then
 * serves all reads: first a current node among those of the release, then the reverse. The current
 * nodes have linked snapshots by then, which the release cannot read.
 */
async function catchUpBySnapshots({ release, current }: Builds, root: string): Promise<void> {
  const cluster = await found(release, root, 'insecure', [
    ...['--segment-bytes', String(smallLog.segmentBytes)],
    ...['--snapshot-log-bytes', String(smallLog.snapshotLogBytes)],
  ]);
  const [first, second, third] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  const client = await cluster.connect(release);
  const versions = await client.run('fill');
  const ledger = {};
  const verifyAt = async (node: number): Promise<void> => {
    await client.run('settle', shards);
    for (const other of [1, 2, 3].filter((one) => one !== node)) {
      await command(current, 'node', 'drain', String(other), ...cluster.flags);
    }
    await client.run('verify', versions, ledger);
  };

  await first.stop();
  Object.assign(ledger, await client.run('writeBulk', 'release'));
  await first.restart(current);
  await verifyAt(1);

  // A drained node leads again after a restart.
  await second.kill();
  await second.restart(current);
  await third.kill();
  Object.assign(ledger, await writeUntilLinked(client, first.folder));
  await third.restart(release);
  await verifyAt(3);
}
