/**
 * Scenarios that hold a short window open. Rival calls meet it, a second fault hits the node that
 * works in it, and rival calls meet it again at the next leader. Only then does the window close.
 */
import { type Breakpoint, must } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { clientHosts } from '../rig/clients.ts';
import { numberOfNode } from '../rig/own-cluster.ts';
import { committingAt } from '../workloads/commits.ts';
import { firstShards } from '../workloads/first-shards.ts';
import { holders, makeEveryCall, splitShard, splitsMax } from './operations.ts';
import { killed, stopped } from './process-faults.ts';
import type { ChaosScenario, Stage } from './stage.ts';

const splitPoints: readonly Breakpoint[] = ['split: copied', 'split: closed', 'split: published'];
const memberPoints: readonly Breakpoint[] = ['members: before promote', 'members: before remove'];
const commitPoints: readonly Breakpoint[] = ['commit: decided', 'commit: prepared'];

/** A stopped node wakes up inside a window that others have closed. */
const secondFaults = [
  { verb: 'kill', begin: killed },
  { verb: 'stop', begin: stopped },
];
/** Lets the calls of a client reach a node, or a released step end, on a busy host. */
const meetMs = 1_500;
/** Longer than an election. */
const partitionMs = 5_000;
/** The first shard decides the open commits, and may write its part together with the decision. */
const preparingShards = firstShards.slice(1);
const [volleyClient = '', ...otherClients] = clientHosts;

/** The points take turns. A round that has missed its window is repeated. */
function nextPoint({ deps }: Stage, points: readonly Breakpoint[]): Breakpoint {
  const hits = deps.shots.filter((isHit) => isHit()).length;
  return must(points[hits % points.length], 'it is in range');
}

/** A volley of writes, beside every kind of read and write of the registers. */
async function callRivals(stage: Stage): Promise<void> {
  const cease = await makeEveryCall(stage, otherClients);
  await stage.clients.aim(volleyClient, 'volley').finally(cease);
}

/**
 * Takes the node out, and runs `meanwhile`, which closes the window. The node returns when writes
 * go on without it.
 */
function withoutNode(stage: Stage, host: string, role: string, meanwhile: () => Promise<void>) {
  const { verb, begin } = stage.pick(secondFaults);
  return stage.act(`${verb} ${role}`, [host], async () => {
    const end = await begin(stage, [host]);
    try {
      await meanwhile();
      await stage.clients.writesGoOn();
    } finally {
      await end();
    }
  });
}

/** The window has been met if the next leader takes the work up, and waits at the same point. */
async function replaceHolder(stage: Stage, window: PausedWindow): Promise<void> {
  const holder = must(window.holders.at(-1), 'the window is open');
  await withoutNode(stage, holder, `the leader that waits at "${window.point}"`, async () => {
    const successor = await window.reached(holder);
    await callRivals(stage);
    stage.shot(() => successor !== null);
    window.release();
  });
}

async function pauseSplit(stage: Stage): Promise<void> {
  await stage.clients.aim(volleyClient, 'volley');
  using window = new PausedWindow(stage, nextPoint(stage, splitPoints));
  await splitShard(stage, async () => {
    if ((await window.reached()) === null) return miss(stage, window);
    await callRivals(stage);
    await replaceHolder(stage, window);
  });
}

/** Moves the replica of a follower, so that the leader makes every step of the change. */
async function pauseMemberChange(stage: Stage): Promise<void> {
  const { cluster } = stage;
  const shard = stage.pick(firstShards);
  const leader = numberOfNode((await stage.leader(shard)).host);
  const before = holders(await cluster.until('shards are listed', () => true), shard);
  const from = stage.pick(before.filter((node) => node !== leader));
  const outsider = cluster.nodes.find((host) => !before.includes(numberOfNode(host)));
  const newcomer = must(outsider, 'a shard leaves one of four nodes out');
  using window = new PausedWindow(stage, nextPoint(stage, memberPoints));
  await stage.act(`move a replica of shard ${shard}`, [newcomer], async () => {
    await stage.operate('shard', 'move', shard, from, numberOfNode(newcomer));
    const holder = await window.reached();
    if (holder === null) miss(stage, window);
    else await partitionInHalves(stage, window, [holder, newcomer]);
    await cluster.until(`shard ${shard} has three replicas again`, (groups) => {
      return holders(groups, shard).length === before.length;
    });
  });
}

/** The leader and the new member are two of four replicas, which is never a quorum. */
async function partitionInHalves(stage: Stage, window: PausedWindow, half: readonly string[]) {
  const { cluster, site } = stage;
  const others = cluster.nodes.filter((host) => !half.includes(host));
  await callRivals(stage);
  const plan = `cut off the new member and the leader that waits at "${window.point}"`;
  await stage.act(plan, half, async () => {
    cluster.links.hangUp(others, half);
    await Promise.all([callRivals(stage), site.sleep(partitionMs)]);
    stage.shot(() => true);
    // The leader tries its step while it is cut off.
    window.release();
    await site.sleep(meetMs);
    cluster.links.heal();
  });
}

/**
 * Has a client begin commits, whose rival calls wait until it ceases. Resolves with whether some
 * of them are open.
 */
async function openCommits(stage: Stage, window: PausedWindow, client: string): Promise<boolean> {
  await stage.clients.aim(client, 'open-commits');
  const holder = await window.reached();
  await stage.site.sleep(meetMs);
  const open = committingAt(stage.clients.records('commits'), machineMs());
  return holder !== null && open.some(({ seat }) => clientHosts[seat] === client);
}

/** Recovery is held too, so the next leader has the locks for as long as the rivals need. */
async function pauseCommits(stage: Stage): Promise<void> {
  const { clients, cluster, site } = stage;
  const client = stage.client();
  const { role, host } = await stage.leader(stage.pick(preparingShards));
  using recovery = new PausedWindow(stage, 'commit: recovery');
  using window = new PausedWindow(stage, nextPoint(stage, commitPoints));
  const areOpen = await openCommits(stage, window, client);
  await withoutNode(stage, host, `${role} while commits wait at "${window.point}"`, async () => {
    await cluster.until('other nodes lead', (groups) =>
      groups.every(({ leader }) => leader !== null && leader !== numberOfNode(host)),
    );
    clients.cease(client);
    await site.sleep(meetMs);
    stage.shot(() => areOpen);
    // Either the coordinators or the recovery come too late.
    stage.pick([window, recovery]).release();
    await site.sleep(meetMs);
    window.release();
    recovery.release();
  });
}

/** The shard must not close before the commits that are decided have written their parts. */
async function splitInCommit(stage: Stage): Promise<void> {
  const client = stage.client();
  using split = new PausedWindow(stage, 'split: copied');
  const closeInCommits = async (): Promise<void> => {
    if ((await split.reached()) === null) return miss(stage, split);
    using _recovery = new PausedWindow(stage, 'commit: recovery');
    using commits = new PausedWindow(stage, 'commit: decided');
    const areOpen = await openCommits(stage, commits, client);
    split.release();
    await stage.site.sleep(meetMs);
    stage.clients.cease(client);
    await stage.site.sleep(meetMs);
    stage.shot(() => areOpen);
  };
  await splitShard(stage, closeInCommits, stage.pick(preparingShards));
}

function miss(stage: Stage, window: PausedWindow): void {
  stage.shot(() => false);
  window.release();
}

function aimAt(points: readonly Breakpoint[]) {
  const aim = { what: 'windows that met rivals and a fault', needed: points.length };
  return { aim, roundsMin: points.length };
}

export const windowScenarios: readonly ChaosScenario[] = [
  {
    name: 'split-held',
    summary: 'each step of a split waits for rival calls and the loss of its leader',
    round: pauseSplit,
    roundsMax: splitsMax,
    needs: 'registers',
    ...aimAt(splitPoints),
    probes: ['split resumed'],
  },
  {
    name: 'member-change-held',
    summary: 'each step of the move of a replica waits for rival calls and a partition',
    round: pauseMemberChange,
    // A large value survives the absence of one node of four, and the partition takes two.
    without: ['overwrites', 'shapes'],
    needs: 'registers',
    ...aimAt(memberPoints),
    isSpread: true,
  },
  {
    name: 'commit-held',
    summary: 'prepared and decided commits wait for rival calls and the loss of a leader',
    round: pauseCommits,
    needs: 'commits',
    ...aimAt(commitPoints),
    probes: ['transaction part restored'],
    isSpread: true,
  },
  {
    name: 'split-in-commit',
    summary: 'a shard is split while transactions are prepared there',
    round: splitInCommit,
    roundsMax: splitsMax,
    needs: 'commits',
    aim: { what: 'splits during a commit', needed: 1 },
    isSpread: true,
  },
];

/** Keeps a short window of a protocol open in all nodes, at its breakpoint. */
class PausedWindow {
  readonly point: Breakpoint;
  readonly #stage: Stage;
  /** The hits of probes before the window. */
  readonly #earlierHits: number;

  /** From now on, nodes wait at the point. */
  constructor(stage: Stage, point: Breakpoint) {
    this.point = point;
    this.#stage = stage;
    this.#earlierHits = stage.site.hits.length;
    stage.site.setBreakpoint(point, true);
  }

  /** The node of each step that has waited at the point, in order. */
  get holders(): string[] {
    const prefix = `${this.point} at `;
    const hits = this.#stage.site.hits.slice(this.#earlierHits);
    return hits.filter((hit) => hit.startsWith(prefix)).map((hit) => hit.slice(prefix.length));
  }

  /** Resolves with the newest node at the point, other than `former`; null if none gets there. */
  async reached(former?: string): Promise<string | null> {
    const newest = () => this.holders.findLast((host) => host !== former) ?? null;
    await this.#stage.site.comesTrue(() => newest() !== null);
    return newest();
  }

  release(): void {
    this.#stage.site.setBreakpoint(this.point, false);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}
