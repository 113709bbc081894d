/** The current build beside the previous release: in one cluster, and on one folder. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectOptions, NodeHealth } from '../../src/index.ts';
import type { Build, Builds } from './builds.ts';
import type { Ledger } from './load.ts';
import { Application, command, NodeProcess } from './processes.ts';

/** `root` is an empty folder. A scenario rejects when it fails; its caller ends the processes. */
export type Scenario = (builds: Builds, root: string) => Promise<void>;

type Transport = 'tls' | 'insecure';

interface Cluster {
  readonly nodes: readonly NodeProcess[];
  /** Flags that lead a command to the cluster. */
  readonly flags: readonly string[];
  connect(build: Build): Promise<Application>;
}

const shards = 4;
/** Operations of each writer between two events of a scenario. */
const operationsPerPhase = 10;
const newerClient = /This client is newer than its cluster/;
const earlierOwner = /has the store open with an earlier Themis/;

/** Each is named `<kind>: <case>`. */
export const scenarios: Readonly<Record<string, Scenario>> = {
  'client: of the release, at current nodes, with TLS': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'tls'), release);
  },
  'client: of the release, at current nodes, insecure': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'insecure'), release);
  },
  'upgrade: node by node under load': upgradeNodeByNode,
  'upgrade: nodes catch up by snapshots of the other build': catchUpBySnapshots,
  'folder: processes of the two builds refuse each other': refuseEarlierOwner,
  'folder: the release refuses an index that was built again': refuseRebuiltIndexes,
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

async function write(application: Application, name: string): Promise<Ledger> {
  await application.run('startLoad', name);
  await application.run('advanceLoad', operationsPerPhase);
  return application.run('stopLoad');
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
  let position = await old.run('mark');
  await restart(3, current);

  const upgraded = await cluster.connect(current);
  await shareModules(old, upgraded);
  const ledgers = await Promise.all(clients.map((client) => client.run('stopLoad')));
  const ledger = Object.assign(await write(upgraded, 'current'), ...ledgers);
  for (const client of [old, upgraded]) await client.run('verify', versions, ledger);
  // Each build continues the watches and the backup of the other.
  for (const client of [old, upgraded, old, upgraded]) {
    position = await client.run('mark', position);
    await client.run('backUp', join(root, 'backup'));
  }
  await upgraded.run('awaitArchive');
  await verifyArchive(current, archive, join(root, 'restored'), ledger);

  // The ratchet has moved.
  for (const node of cluster.nodes) {
    await node.kill();
    await assert.rejects(node.restart(release), /THEMIS_FORMAT_NEWER/);
    await verifyAllCopies(current, node);
    await node.restart(current);
  }
  await old.run('mark', position);
  await old.run('settle', shards);
}

/** Each of three nodes has a copy of every large value. */
async function verifyAllCopies(current: Build, stopped: NodeProcess): Promise<void> {
  const copy = `${stopped.folder}-alone`;
  cpSync(stopped.folder, copy, { recursive: true });
  const words = ['cluster', 'recover', copy, '--ignore-running', '--yes', '--json'];
  assert.equal(JSON.parse(await command(current, ...words)).lostValues, 0);
}

/** The archive has one span, and restores into `copy` with all its contents. */
async function verifyArchive(build: Build, archive: string, copy: string, ledger: Ledger) {
  const { spans } = JSON.parse(await command(build, 'archive', 'verify', archive, '--json'));
  assert.equal(spans.length, 1, `the archive has a gap: ${JSON.stringify(spans)}`);
  await command(build, 'restore', archive, '--dir', copy);
  const application = new Application(build);
  await application.run('open', copy, { createIfMissing: false });
  await application.run('verify', null, ledger);
  await application.run('finishSagas');
  await application.run('close');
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
 * nodes have linked snapshots by then.
 */
async function catchUpBySnapshots({ release, current }: Builds, root: string): Promise<void> {
  const smallLog = ['--segment-bytes', `${2 ** 20}`, '--snapshot-log-bytes', `${2 ** 17}`];
  const cluster = await found(release, root, 'insecure', smallLog);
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

/** Writes until the current build has taken a linked snapshot somewhere below the folder. */
async function writeUntilLinked(application: Application, folder: string): Promise<Ledger> {
  const ledger = {};
  for (let round = 0; round < 5; round++) {
    Object.assign(ledger, await application.run('writeBulk', `linking-${round}`));
    if (hasLinkedSnapshot(folder)) return ledger;
  }
  assert.fail(`${folder} has no linked snapshot`);
}

/** Does not enter the folders of snapshots, which vanish while the store runs. */
function hasLinkedSnapshot(folder: string): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) => {
    if (entry.name.endsWith('.linked')) return true;
    const isLasting = entry.isDirectory() && !entry.name.includes('.');
    return isLasting && hasLinkedSnapshot(join(folder, entry.name));
  });
}

/** The processes of a shared folder stop together, and commands wait for that, too. */
async function refuseEarlierOwner({ release, current }: Builds, root: string): Promise<void> {
  const [folder, options] = [join(root, 'store'), { shared: true }];
  const [old, next] = [new Application(release), new Application(current)];
  await old.run('open', folder, options);
  const versions = await old.run('fill');
  await assert.rejects(next.run('open', folder, options), earlierOwner);
  await assert.rejects(command(current, 'put', 'greeting', 'hello', '--dir', folder), earlierOwner);
  const ledger = await write(old, 'old');
  await old.run('close');
  await next.run('open', folder, options);
  await assert.rejects(old.run('open', folder, options), /shares the store with a later Themis/);
  await next.run('verify', versions, ledger);
  await next.run('close');
}

async function refuseRebuiltIndexes({ release, current }: Builds, root: string): Promise<void> {
  for (const [name, options] of Object.entries({ plain: {}, replicas: { replicas: 3 } })) {
    const folder = join(root, name);
    const [old, next] = [new Application(release), new Application(current)];
    await old.run('open', folder, options);
    const versions = await old.run('fill');
    await old.run('close');
    await next.run('open', folder, options);
    const ledger = await write(next, name);
    await next.run('close');
    await old.run('open', folder, options);
    // It would misread the entries of records with an empty field.
    await assert.rejects(old.run('verify', versions, ledger), /has an index byStatus with/);
    await old.run('close');
    await next.run('open', folder, options);
    await next.run('verify', versions, ledger);
    await next.run('close');
  }
}
