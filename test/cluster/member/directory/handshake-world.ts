/**
 * Three nodes that found a cluster, crash, and lose their folders, as a graph of states: each step
 * of a process is one edge, so that a search takes every order of starts and crashes.
 */

import {
  isAnnounced,
  isReplaced,
  merged,
  nextStep,
} from '../../../../src/cluster/member/directory/handshake.ts';
import type {
  Introduction,
  NodeMembership,
  NodeRecord,
} from '../../../../src/protocols/metadata/index.ts';
import { featureLevel } from '../../../../src/protocols/metadata/index.ts';

export interface Folder {
  readonly membership: NodeMembership;
  /** Another one for each folder that was made: two of one name must not both vote. */
  readonly disk: number;
}

export interface Process {
  readonly answers: Readonly<Record<string, Introduction>>;
  readonly phase: 'meeting' | 'opened' | 'running' | 'refused';
}

export interface World {
  readonly folders: readonly (Folder | null)[];
  readonly processes: readonly (Process | null)[];
  readonly disks: number;
  /** Crashes and losses that may still happen. */
  readonly faults: number;
  /** By cluster, node and incarnation: the disk that voted while another node did. */
  readonly voted: Readonly<Record<string, number>>;
  readonly violation: string | null;
}

export const addresses = ['a:1', 'b:1', 'c:1'];
const plan = { peers: addresses, shards: null };
const idle: Process = { answers: {}, phase: 'meeting' };

export function firstWorld(faults: number): World {
  const folders = addresses.map(() => null);
  const processes = addresses.map(() => null);
  return { folders, processes, disks: 0, faults, voted: {}, violation: null };
}

/**
 * Every world that one step leads to. In `rounds` a node asks all others and decides at once, which
 * leaves few enough worlds to try all orders; by single steps it decides on answers of any age.
 */
export function worldsAfter(world: World, steps: 'single' | 'rounds'): World[] {
  const next: World[] = [];
  for (const at of addresses.keys()) {
    const process = world.processes[at] ?? null;
    if (process === null) {
      next.push(withProcess(world, at, idle));
      if (world.faults > 0 && world.folders[at] !== null) next.push(withoutFolder(world, at));
      continue;
    }
    if (steps === 'rounds') next.push(forgotten(stepped(askedAll(world, at), at), at));
    else next.push(...askedOne(world, at), stepped(world, at));
    if (world.faults > 0) next.push({ ...withProcess(world, at, null), faults: world.faults - 1 });
  }
  return next;
}

/** All nodes run and nothing fails any more: where that leads. */
export function settled(world: World): World {
  let now: World = { ...world, faults: 0 };
  for (let round = 0; round < 12; round++) {
    for (const at of addresses.keys()) {
      if ((now.processes[at] ?? null) === null) now = withProcess(now, at, idle);
      now = stepped(askedAll(now, at), at);
    }
  }
  return now;
}

function withProcess(world: World, at: number, process: Process | null): World {
  return { ...world, processes: world.processes.with(at, process) };
}

function withFolder(world: World, at: number, folder: Folder | null): World {
  return { ...world, folders: world.folders.with(at, folder) };
}

function withoutFolder(world: World, at: number): World {
  return { ...withFolder(world, at, null), faults: world.faults - 1 };
}

function introductionOf(world: World, at: number): Introduction {
  const membership = world.folders[at]?.membership ?? null;
  const isFounded = membership !== null && membership.phase !== 'founding';
  const heard = world.processes.flatMap((p, i) =>
    p?.phase === 'running' && i !== at ? [i + 1] : [],
  );
  const isRunning = world.processes[at]?.phase === 'running';
  return {
    address: addresses[at] as string,
    featureLevel,
    membership,
    zone: 'z',
    led: [],
    fragments: 0,
    plan: isFounded ? null : plan,
    heard: isRunning ? heard : [],
  };
}

function othersOf(world: World, at: number): number[] {
  return [...addresses.keys()].filter((other) => other !== at && world.processes[other] !== null);
}

function askedOne(world: World, at: number): World[] {
  return othersOf(world, at).map((other) => asked(world, at, other));
}

function askedAll(world: World, at: number): World {
  return othersOf(world, at).reduce((now, other) => asked(now, at, other), world);
}

function forgotten(world: World, at: number): World {
  const process = world.processes[at] ?? null;
  return process === null ? world : withProcess(world, at, { ...process, answers: {} });
}

/** One node tells the other of itself, and takes its answer. */
function asked(world: World, at: number, other: number): World {
  const told = learned(world, other, introductionOf(world, at));
  const answer = introductionOf(told, other);
  const known = learned(told, at, answer);
  const process = known.processes[at] as Process;
  const answers = { ...process.answers, [answer.address]: answer };
  return withProcess(known, at, { ...process, answers });
}

function learned(world: World, at: number, { membership: other }: Introduction): World {
  const folder = world.folders[at] ?? null;
  if (folder === null || other?.clusterId !== folder.membership.clusterId) return world;
  return withFolder(world, at, { ...folder, membership: merged(folder.membership, other) });
}

function stepped(world: World, at: number): World {
  const process = world.processes[at] as Process;
  const folder = world.folders[at] ?? null;
  const answers = new Map(Object.entries(process.answers));
  if (process.phase === 'running' || process.phase === 'refused') return world;
  if (process.phase === 'opened') {
    const { membership } = folder as Folder;
    if (isReplaced(membership)) return withProcess(world, at, null);
    if (!isAnnounced(membership, answers)) return world;
    return running(withProcess(world, at, { ...process, phase: 'running' }), at);
  }
  const own = folder?.membership ?? null;
  const step = nextStep({
    address: addresses[at] as string,
    given: addresses,
    plan,
    own,
    damage: null,
    answers,
  });
  switch (step.kind) {
    case 'wait':
    case 'taken':
      return world;
    case 'found':
      return founded(world, at, `id-${world.disks}`);
    case 'adopt':
      return founded(world, at, step.from.clusterId);
    case 'enter':
      return changed(world, at, { phase: 'entering' });
    case 'join':
      return joined(world, at);
    case 'refuse':
      return withProcess(world, at, { ...process, phase: 'refused' });
    case 'start': {
      const self = (folder as Folder).membership.self;
      const opened = changed(world, at, { self: { ...self, boot: self.boot + 1 } });
      return withProcess(opened, at, { ...process, phase: 'opened' });
    }
  }
}

function changed(world: World, at: number, change: Partial<NodeMembership>): World {
  const folder = world.folders[at] as Folder;
  return withFolder(world, at, { ...folder, membership: { ...folder.membership, ...change } });
}

function founded(world: World, at: number, clusterId: string): World {
  const nodes = addresses.map((address, i): NodeRecord => {
    return { node: i + 1, incarnation: 1, address, zone: 'z', state: 'ACTIVE' };
  });
  return madeFolder(world, at, {
    clusterId,
    phase: 'founding',
    self: { node: at + 1, incarnation: 1, boot: 0 },
    groups: 5,
    founders: addresses.length,
    revision: 0,
    nodes,
    shards: [],
    slots: null,
    starts: [],
  });
}

function madeFolder(world: World, at: number, membership: NodeMembership): World {
  const disk = world.disks + 1;
  return { ...withFolder(world, at, { membership, disk }), disks: disk };
}

/** The metadata shard gives out the next incarnation, if a majority runs. */
function joined(world: World, at: number): World {
  const running = addresses.flatMap((_, i) => {
    return world.processes[i]?.phase === 'running' ? [world.folders[i] as Folder] : [];
  });
  const [leader] = running;
  if (leader === undefined || 2 * running.length <= addresses.length) return world;
  const newest = Math.max(
    ...running.map(({ membership }) => membership.nodes[at]?.incarnation ?? 0),
  );
  const incarnation = newest + 1;
  const nodes = leader.membership.nodes.map((node, i) =>
    i === at ? { ...node, incarnation } : node,
  );
  const revision = 1 + Math.max(...running.map(({ membership }) => membership.revision));
  const told = world.folders.map((folder, i) => {
    if (world.processes[i]?.phase !== 'running' || folder === null) return folder;
    return { ...folder, membership: { ...folder.membership, nodes, revision } };
  });
  const self = { node: at + 1, incarnation, boot: 0 };
  const process = { ...idle, answers: (world.processes[at] as Process).answers };
  return madeFolder(withProcess({ ...world, folders: told }, at, process), at, {
    ...leader.membership,
    phase: 'joining',
    self,
    nodes,
    revision,
  });
}

/** Notes whose votes counted, and finds two disks that voted under one name. */
function running(world: World, at: number): World {
  const all = addresses.flatMap((_, i) => {
    return world.processes[i]?.phase === 'running' ? [world.folders[i] as Folder] : [];
  });
  const ids = new Set(all.map(({ membership }) => membership.clusterId));
  if (ids.size > 1) return { ...world, violation: `node ${at + 1} runs beside another cluster` };
  if (all.length < 2) return world;
  const voted = { ...world.voted };
  for (const { membership, disk } of all) {
    const { node, incarnation } = membership.self;
    const name = `${membership.clusterId} ${node} ${incarnation}`;
    if ((voted[name] ?? disk) !== disk)
      return { ...world, violation: `two disks voted as ${name}` };
    voted[name] = disk;
  }
  return { ...world, voted };
}
