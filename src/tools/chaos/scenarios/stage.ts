/**
 * The tools of a scenario for one round. Each round has its own random stream, and no draw depends
 * on the cluster, so a seed reproduces the kinds, targets and lengths of the faults. A target is a
 * role, such as the leader of shard 2; the node in that role may differ between runs.
 */
import { must, type Probe } from '../../../runtime/base/index.ts';
import { machineMs, type RandomStream, seededRandom } from '../../../runtime/io/index.ts';
import { type Clients, clientHosts } from '../rig/clients.ts';
import { founders, type OwnCluster } from '../rig/own-cluster.ts';
import type { Site } from '../rig/site.ts';
import { firstShards } from '../workloads/first-shards.ts';
import type { WorkloadContext } from '../workloads/workload.ts';
import type { WorkloadName } from '../workloads/workload-names.ts';

export interface ChaosScenario {
  readonly name: string;
  /** One line for `themis chaos list`. */
  readonly summary: string;
  /** A round begins with a healthy cluster, and must leave one that becomes healthy by itself. */
  readonly round: (stage: Stage) => Promise<void>;
  /** Default: one round every five seconds. */
  readonly roundsMax?: number;
  /** Rounds that are played however short the run is. Default: 1. */
  readonly roundsMin?: number;
  /** No put may fail. Transactions and scans may fail, but only with a retryable error. */
  readonly isSmooth?: boolean;
  /** The run needs so many rounds whose fault hit its aim; each round calls `Stage.shot`. */
  readonly aim?: { readonly what: string; readonly needed: number };
  /** The run needs a hit of each. */
  readonly probes?: readonly Probe[];
  /** A fourth initial node leaves each node out of one shard, so that no node leads all. */
  readonly isSpread?: boolean;
  /** Addresses needed besides those of the initial nodes. */
  readonly moreAddresses?: number;
  /** The initial nodes run the release given by `--from`. */
  readonly isUpgrade?: boolean;
  /** Flags of the initial nodes. */
  readonly flags?: (site: Site) => readonly string[];
  /** A workload that always runs in this scenario. */
  readonly needs?: WorkloadName;
  /** Workloads that cannot run in it. */
  readonly without?: readonly WorkloadName[];
}

/** A scenario without rounds on a cluster is played by run-shared.ts. */
export type ListedScenario = ChaosScenario | Omit<ChaosScenario, 'round'>;

/** A fault or an operation, on the machine's monotonic clock. */
export interface FaultSpan {
  /** The same in every run with this seed. */
  readonly plan: string;
  readonly hosts: readonly string[];
  readonly startMs: number;
  endMs: number;
}

export interface StageDeps {
  readonly site: Site;
  readonly cluster: OwnCluster;
  readonly clients: Clients;
  readonly place: WorkloadContext;
  readonly seed: number;
  readonly roundMs: number;
  readonly spans: FaultSpan[];
  /** For each aimed fault, whether the records show that it hit. */
  readonly shots: (() => boolean)[];
  /** The hits of code probes before the first fault, which are no evidence. */
  readonly earlyHits: number;
  /** Violations that a scenario finds itself. */
  readonly violations: string[];
}

export interface StageTarget {
  readonly role: string;
  readonly host: string;
  /** The other initial nodes. */
  readonly peers: readonly string[];
}

/** How long an aimed fault waits for its effect before it counts as a miss. */
const effectMsMax = 20_000;

export class Stage {
  readonly deps: StageDeps;
  readonly site: Site;
  readonly cluster: OwnCluster;
  readonly clients: Clients;
  readonly random: RandomStream;
  /** From 0. */
  readonly round: number;
  /** The planned length of this round's fault. */
  readonly faultMs: number;

  constructor(deps: StageDeps, round: number, track = 'main') {
    this.deps = deps;
    this.site = deps.site;
    this.cluster = deps.cluster;
    this.clients = deps.clients;
    this.round = round;
    this.random = seededRandom(deps.seed).stream(`round ${round} ${track}`);
    this.faultMs = 100 * Math.ceil((deps.roundMs * (0.3 + 0.25 * this.random.float())) / 100);
  }

  /** A second stage, for faults that run concurrently with this stage's. */
  fork(track: string): Stage {
    return new Stage(this.deps, this.round, track);
  }

  pick<T>(items: readonly T[]): T {
    return must(items[this.random.below(items.length)], 'there is a choice');
  }

  /** Shard 0 holds the metadata. */
  async leader(shard = this.pick(firstShards)): Promise<StageTarget> {
    const leaderOf = (groups: readonly { group: number; leader: number | null }[]) =>
      groups.find(({ group }) => group === shard)?.leader ?? null;
    const name = shard === 0 ? 'the metadata shard' : `shard ${shard}`;
    const groups = await this.cluster.until(
      `${name} has a leader`,
      (all) => leaderOf(all) !== null,
    );
    return targetOf(`the leader of ${name}`, `node-${leaderOf(groups)}`);
  }

  node(host = this.pick(founders)): StageTarget {
    return targetOf(host, host);
  }

  client(): string {
    return this.pick(clientHosts);
  }

  /** Runs `work`, and shows it on the timeline of the hosts. */
  async act<T>(plan: string, hosts: readonly string[], work: () => Promise<T>): Promise<T> {
    const span: FaultSpan = { plan, hosts, startMs: machineMs(), endMs: Number.NaN };
    this.deps.spans.push(span);
    this.site.deps.note(planText(span));
    try {
      return await work();
    } finally {
      span.endMs = machineMs();
    }
  }

  /**
   * Keeps a fault for `ms` and, unless it `blocks` writes, until writes succeed despite it. `begin`
   * returns the function that ends the fault.
   */
  fault(
    plan: string,
    hosts: readonly string[],
    begin: () => Promise<() => unknown> | (() => unknown),
    { ms = this.faultMs, blocks = false } = {},
  ): Promise<void> {
    return this.act(`${plan} for ${(ms / 1000).toFixed(1)} s`, hosts, async () => {
      const end = await begin();
      try {
        await Promise.all([this.site.sleep(ms), blocks || this.clients.writesGoOn()]);
      } finally {
        await end();
      }
    });
  }

  /** Runs a command of an operator against the nodes. */
  operate(...words: readonly (string | number)[]): Promise<string> {
    return this.site.command(...words.map(String), ...this.cluster.reach());
  }

  /** Counts an aimed fault. `isHit` is asked later, when the clients have recorded more. */
  shot(isHit: () => boolean): void {
    this.deps.shots.push(isHit);
  }

  /** Waits for the effect of an aimed fault; false if it has none. */
  soon(holds: () => boolean | Promise<boolean>): Promise<boolean> {
    return this.site.comesTrue(holds, effectMsMax);
  }

  expect(holds: boolean, violation: string): void {
    if (!holds) this.deps.violations.push(violation);
  }
}

/** The plan, and the host that had the role. */
export function planText({ plan, hosts }: Pick<FaultSpan, 'plan' | 'hosts'>): string {
  const [host] = hosts;
  return host !== undefined && plan.includes('the leader') ? `${plan} (${host})` : plan;
}

function targetOf(role: string, host: string): StageTarget {
  return { role, host, peers: founders.filter((other) => other !== host) };
}
