/**
 * Scenarios whose fault must meet a short state, such as a commit under way. A client brings that
 * state about, and each round reports whether its fault hit it.
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { founders } from '../rig/own-cluster.ts';
import { committingAt } from '../workloads/commits.ts';
import { firstShardOf } from '../workloads/first-shards.ts';
import type { LeaseEntry } from '../workloads/leases.ts';
import { findInStore } from '../workloads/writes.ts';
import { makeEveryCall } from './operations.ts';
import { killed, killedClient, stoppedClient } from './process-faults.ts';
import type { ChaosScenario, Stage } from './stage.ts';

/** Stretches a commit over several shards to some tens of milliseconds, so that a kill lands in it. */
const commitDelayMs = 15;
/** Long enough for acknowledgements to overtake the sync, and shorter than a stalled log. */
const syncMs = 300;
/** With `patientNodes`, a leader outlasts a late link, and takes this long to notice a cut. */
const electionTimeoutMs = limits.adaptiveTimeoutMsMax;
const patientNodes = () => ['--election-timeout-ms', `${electionTimeoutMs}`];
/** Lets a call reach a node. */
const deliveryMs = 200;

/** Has a client keep commits under way; returns the function that ends them and heals the links. */
async function committing({ cluster, clients }: Stage, client: string): Promise<() => void> {
  await clients.aim(client, 'commits');
  return () => {
    clients.cease(client);
    cluster.links.heal();
  };
}

/** The fault has hit if the client had a commit under way at that time. */
function shootAtCommit(stage: Stage, client: string, atMs: number): void {
  stage.shot(() => {
    const open = committingAt(stage.clients.records('commits'), atMs);
    return open.some(({ seat }) => clientHosts[seat] === client);
  });
}

/** Kills a process some milliseconds after the first commit of a client's stream. */
async function killInCommit(stage: Stage, victim: 'leader' | 'client' | 'both'): Promise<void> {
  const { cluster, site, random } = stage;
  const [client, afterMs] = [stage.client(), commitDelayMs + random.below(6 * commitDelayMs)];
  const leader = await stage.leader();
  const victims = [
    ...(victim === 'client' ? [] : [{ ...leader, kill: () => killed(stage, [leader.host]) }]),
    ...(victim === 'leader'
      ? []
      : [{ role: client, host: client, kill: () => killedClient(stage, client) }]),
  ];
  const all = [...cluster.nodes, client];
  cluster.links.disturb(all, all, { delayMs: commitDelayMs });
  const cease = await committing(stage, client);
  await site.sleep(afterMs);
  const plan = `${afterMs} ms into a commit, kill ${victims.map(({ role }) => role).join(' and ')}`;
  const hosts = victims.map(({ host }) => host);
  await stage.fault(plan, hosts, async () => {
    shootAtCommit(stage, client, machineMs());
    const restarts = await Promise.all(victims.map(({ kill }) => kill())).finally(cease);
    return () => Promise.all(restarts.map((restart) => restart()));
  });
}

/** The followers get some parts of a commit, and the leader is killed before it sends the last. */
async function killInHalfLoggedCommit(stage: Stage): Promise<void> {
  const { cluster, clients, site } = stage;
  const client = stage.client();
  // Its other calls would get no answers either, and could hold up the aimed ones.
  await clients.rest([client]);
  const { role, host, peers } = await stage.leader();
  await stage.act(`hold back a part of a commit, and kill ${role}`, [host], async () => {
    cluster.links.disturb(peers, [host], { delayMs: Number.POSITIVE_INFINITY });
    await clients.aim(client, 'held-commit');
    await site.sleep(4 * deliveryMs);
    shootAtCommit(stage, client, machineMs());
    const restart = await killed(stage, [host]);
    cluster.links.heal();
    await clients.work([client]);
    await clients.writesGoOn().finally(restart);
  });
}

/** The holder commits after the stop, with a token that was checked before it. */
async function stopLeaseHolder(stage: Stage): Promise<void> {
  const { clients } = stage;
  const host = stage.client();
  await clients.aim(host, 'short-lease');
  await stage.fault(`stop ${host}, which holds the lease,`, [host], () => {
    const [resume, stopMs] = [stoppedClient(stage, host), machineMs()];
    const isNext = (entry: LeaseEntry) => entry.kind === 'granted' && entry.atMs > stopMs;
    clients.cease(host);
    return async () => {
      const isHit = await stage.soon(() => clients.records<LeaseEntry>('leases').some(isNext));
      stage.shot(() => isHit);
      resume();
    };
  });
}

/** The next leader must know the lease for as long as the holder counts on it. */
async function killLeaseLeader(stage: Stage): Promise<void> {
  const { clients, site } = stage;
  const [client, { db, name }] = [stage.client(), stage.deps.place];
  const entries = () => clients.records<LeaseEntry>('leases');
  await clients.aim(client, 'long-lease');
  const token = entries().reduce((highest, entry) => Math.max(highest, entry.token), 0);
  const { host } = await stage.leader(firstShardOf(name));
  const askNextLeader = async (): Promise<void> => {
    const listed = await site.retried('the lease is listed', () => db.leases.get(name));
    const listedMs = machineMs();
    const isHit = await stage.soon(() =>
      entries().some((one) => one.kind === 'held' && one.token === token && one.atMs > listedMs),
    );
    stage.shot(() => isHit);
    stage.expect(
      !isHit || listed?.token === token,
      `The next leader has lost token ${token} early.`,
    );
    clients.cease(client);
  };
  await stage.fault('kill the leader of the shard of a held lease', [host], async () => {
    const restart = await killed(stage, [host]);
    return () => askNextLeader().then(restart);
  });
}

/**
 * The other nodes see the connections of a leader close, replace it at once, and take writes. The
 * leader sees only silence, and two clients that reach no other node read and write there. They
 * begin with gets for which they have witnesses, which are now silent.
 */
async function readAtDeposedLeader(stage: Stage): Promise<void> {
  const { cluster, clients, site } = stage;
  const [informed, { role, host, peers }] = [stage.client(), await stage.leader()];
  const misled = clientHosts.filter((client) => client !== informed);
  await clients.rest(misled);
  cluster.links.disturb(founders, founders, { delayMs: commitDelayMs });
  await Promise.all(misled.map((client) => clients.aim(client, 'witnesses')));
  cluster.links.heal();
  await stage.act(`depose ${role} unnoticed, and call it`, [host, ...misled], async () => {
    const noticedMs = machineMs() + electionTimeoutMs;
    cluster.links.cut(misled, peers);
    cluster.links.hangUp([...peers, informed], [host]);
    await clients.aim(informed, 'writes');
    await Promise.all(misled.map((client) => clients.aim(client, 'gets')));
    const cease = await makeEveryCall(stage, misled);
    await site.sleep(deliveryMs).finally(cease);
    const isHit = machineMs() < noticedMs;
    stage.shot(() => isHit);
    cluster.links.heal();
  });
  await clients.work(misled);
}

/**
 * Two nodes sync slowly, lose their unsynced writes, and go on without the third. Each majority has
 * one of the two, so they must have every acknowledged write. The third is a leader and a follower
 * in turn.
 */
async function cutPower(stage: Stage): Promise<void> {
  const { cluster, clients, site } = stage;
  const leader = await stage.leader();
  const follower = stage.pick(leader.peers);
  const { host: last, peers: first } = stage.round % 2 === 0 ? leader : stage.node(follower);
  const markOf = (host: string): string => site.path(`${host}.unsynced-${stage.round}`);
  await stage.act('kill all nodes, and drop the unsynced writes of two', founders, async () => {
    for (const host of first) {
      site.inject(host, { disk: { kind: 'cached', ms: syncMs, mark: markOf(host) } });
    }
    await site.sleep(stage.faultMs);
    await cluster.end(founders, 'SIGKILL');
    for (const host of first) site.inject(host, { disk: { kind: 'working' } });
    stage.shot(() => first.some((host) => site.deps.fileSystem.stat(markOf(host)) !== null));
    await cluster.start(first);
    await clients.writesGoOn();
    await checkNothingLost(stage);
    await cluster.start([last]);
  });
}

/** Ends the run at a loss: a node that has the lost entries would only fail an assertion. */
async function checkNothingLost({ site, clients, deps }: Stage): Promise<void> {
  const [lost] = await site.retried('the written keys are read', () =>
    findInStore(deps.place.keys, clients.records('writes')),
  );
  if (lost !== undefined) throw new ThemisError('THEMIS_TASK_FAILED', lost);
}

const inCommit = {
  needs: 'commits',
  aim: { what: 'kills during a commit', needed: 2 },
} as const;

export const aimedScenarios: readonly ChaosScenario[] = [
  {
    name: 'leader-kill-in-commit',
    summary: 'a leader is killed in the commit of a transaction over several nodes',
    round: (stage) => killInCommit(stage, 'leader'),
    ...inCommit,
    probes: ['transaction part restored'],
    isSpread: true,
  },
  {
    name: 'client-kill-in-commit',
    summary: 'a client is killed in such a commit',
    round: (stage) => killInCommit(stage, 'client'),
    ...inCommit,
    isSpread: true,
  },
  {
    name: 'double-kill-in-commit',
    summary: 'a client and a leader are killed together in such a commit',
    round: (stage) => killInCommit(stage, 'both'),
    ...inCommit,
    probes: ['transaction part restored'],
    isSpread: true,
  },
  {
    name: 'sole-leader-kill-in-commit',
    summary: 'the node that leads all shards of a commit is killed in it',
    round: (stage) =>
      stage.round % 2 ? killInCommit(stage, 'leader') : killInHalfLoggedCommit(stage),
    flags: patientNodes,
    ...inCommit,
    probes: ['half-logged commit aborted'],
  },
  {
    name: 'lease-holder-stop',
    summary: 'the holder of a lease stands still before a commit, while others take the lease',
    round: stopLeaseHolder,
    needs: 'leases',
    aim: { what: 'grants between a check and its commit', needed: 2 },
  },
  {
    name: 'lease-leader-kill',
    summary: 'the leader of the shard of a lease is killed while others wait for its holder',
    round: killLeaseLeader,
    needs: 'leases',
    aim: { what: 'elections while the lease was held', needed: 2 },
  },
  {
    name: 'deposed-leader-read',
    summary: 'a leader is replaced before it notices, and clients read and write there',
    flags: patientNodes,
    round: readAtDeposedLeader,
    needs: 'registers',
    aim: { what: 'reads at a deposed leader', needed: 2 },
    probes: ['uncommitted entries replaced', 'witnessed read repeated'],
  },
  {
    name: 'power-cut',
    summary: 'all nodes are killed, and their logs lose what was not synced',
    round: cutPower,
    aim: { what: 'kills that dropped a write', needed: 2 },
  },
];
