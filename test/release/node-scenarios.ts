/** Clusters of `themis node` processes in which the release and the current build meet. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ConnectOptions } from '../../src/index.js';
import type { Build, Builds } from './builds.js';
import { Application, command, NodeProcess } from './processes.js';
import { operationsPerPhase, type Scenario, verifyCopy, write } from './store-scenarios.js';

type Transport = 'tls' | 'insecure';

interface Cluster {
  readonly nodes: readonly NodeProcess[];
  /** Flags that lead a command to the cluster. */
  readonly flags: readonly string[];
  connect(build: Build): Promise<Application>;
}

const shards = 4;

export const nodeScenarios: Readonly<Record<string, Scenario>> = {
  'nodes: folders and a backup of the release, after a split': upgradeFolders,
  'client: of the release, at current nodes, with TLS': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'tls'), release);
  },
  'client: of the release, at current nodes, insecure': async ({ release, current }, root) => {
    await useCluster(await found(current, root, 'insecure'), release);
  },
  'client: current, at nodes of the release, with TLS': async ({ release, current }, root) => {
    await useCluster(await found(release, root, 'tls'), current);
  },
  'client: current, at nodes of the release, insecure': async ({ release, current }, root) => {
    await useCluster(await found(release, root, 'insecure'), current);
  },
  'client: current, at nodes of the release with small segments': async (builds, root) => {
    const cluster = await found(builds.release, root, 'insecure', ['--segment-bytes', '1048576']);
    await (await cluster.connect(builds.current)).run('exceedSegment');
  },
  'upgrade: node by node under load': upgradeNodeByNode,
};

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
  const nodes = await NodeProcess.three(root);
  const endpoints = nodes.map(({ address }) => address);
  const founding = ['--peers', endpoints.join(','), '--shards', String(shards), ...security];
  await Promise.all(nodes.map((node) => node.found(build, [...founding, ...flags])));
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
  await client.run('verify', versions, { ...ledger, ...(await write(client, 'current')) });
  await client.run('finishSagas');
  await client.run('settle', shards + 1);

  const restorer = new Application(current);
  await restorer.run('restore', backup, join(root, 'restored'), {});
  await verifyCopy(restorer, join(root, 'restored'), backupLedger);
}

/**
 * The steps of docs/UPGRADES.md, while a client of each build writes. No call may fail, but a
 * draining node of the release can leave the outcome of a commit over several shards unknown.
 */
async function upgradeNodeByNode({ release, current }: Builds, root: string): Promise<void> {
  const cluster = await found(release, root, 'tls');
  const old = await cluster.connect(release);
  const clients = [old, await cluster.connect(current)];
  const versions = await old.run('fill');
  await Promise.all(clients.map((client, i) => client.run('startLoad', `client-${i}`, true)));
  const advance = () => {
    return Promise.all(clients.map((client) => client.run('advanceLoad', operationsPerPhase)));
  };
  await advance();
  for (const node of cluster.nodes) {
    await node.drain();
    await advance();
    await node.restart(current);
    await advance();
  }
  const ledgers = await Promise.all(clients.map((client) => client.run('stopLoad')));
  for (const client of clients) await client.run('verify', versions, Object.assign({}, ...ledgers));
  await old.run('settle', shards);
  const repeated = await Promise.all(clients.map((client) => client.run('repeatedCommits')));
  console.log(
    `Commits with an unknown outcome, release and current client: ${repeated.join(', ')}`,
  );
}
