/** The scenario without nodes: clients share one folder, and its owner is killed under their calls. */

import { open, type Themis } from '../../api/database/index.ts';
import { must } from '../../runtime/base/index.ts';
import { machineMs, seededRandom } from '../../runtime/io/index.ts';
import { evidenceOf, prolong, showViolation } from './evidence.ts';
import { attempt, judgeRun } from './judge-run.ts';
import type { ChaosResult } from './report/page.ts';
import { checkOf, type Evidence } from './report/run-report.ts';
import { Clients, clientHosts } from './rig/clients.ts';
import type { ChaosDeps, Site } from './rig/site.ts';
import { beginRun, type ChaosSettings } from './run-settings.ts';
import { type ChaosScenario, type FaultSpan, planText } from './scenarios/stage.ts';
import { placeIn } from './workloads/all-workloads.ts';
import type { CallTiming } from './workloads/workload.ts';

const roundMs = 3_000;
const hitsMin = 2;

/** Throws as `runScenario` does. */
export async function runShared(
  scenario: Omit<ChaosScenario, 'round'>,
  settings: ChaosSettings,
  deps: ChaosDeps,
): Promise<ChaosResult> {
  const { seed, seconds } = settings;
  const { site, shared } = beginRun(settings, deps, scenario.name);
  // `commits` is about the locks between shards.
  const unfit = ['commits', ...(scenario.without ?? [])];
  const workloads = settings.workloads.filter((workload) => !unfit.includes(workload));
  const store = site.path('store');
  const reach = {
    endpoints: [],
    certificates: null,
    sharedFolder: store,
  };
  const clients = new Clients(site, { ...shared, ...reach, workloads, seed });
  const owners = new Owners(site, clients, seed);
  let db: Themis | null = null;
  try {
    deps.note(`starting ${clientHosts.length} clients on one folder in ${site.folder}`);
    await owners.start();
    const [startMs, violations] = [machineMs(), [] as string[]];
    await attempt(site, violations, async () => {
      const isViolated = () => showViolation(workloads, clients);
      const nextRound = () => owners.replace();
      const evidence = () => [owners.hits, ...workloads.flatMap((one) => evidenceOf(one, clients))];
      do await nextRound();
      while (machineMs() < startMs + 1000 * seconds && !isViolated());
      await prolong(site, { evidence, isViolated, nextRound }, 1000 * settings.extraSeconds);
      await clients.finish();
    });
    const endMs = machineMs();
    site.endsAtCrash = false;
    db = await open<string, string>(store, { shared: true });
    const course = checkOf('scenario', violations, [owners.hits]);
    const run = { ...scenario, site, clients, startMs, endMs, course, spans: owners.kills };
    return await judgeRun({
      ...run,
      settings: { ...settings, workloads },
      place: placeIn(db, shared, clients.operatorHistory),
      replicas: null,
    });
  } finally {
    await db?.close();
    await site.close();
  }
}

/** Invariant: `#owner` owns the store, because it was the only running client once. */
class Owners {
  readonly kills: FaultSpan[] = [];
  readonly #site: Site;
  readonly #clients: Clients;
  readonly #seed: number;
  #owner = must(clientHosts[0], 'there are clients');

  constructor(site: Site, clients: Clients, seed: number) {
    this.#site = site;
    this.#clients = clients;
    this.#seed = seed;
  }

  get hits(): Evidence {
    const calls = this.#clients.records<CallTiming>('calls');
    const isHit = ({ startMs: atMs }: FaultSpan): boolean =>
      calls.some((one) => one.outcome === 'answered' && one.startMs < atMs && atMs < one.endMs);
    const what = 'kills of the owner during a call that was answered';
    const found = this.kills.filter(isHit).length;
    return { what, found, needed: hitsMin, tries: this.kills.length };
  }

  async start(): Promise<void> {
    await this.#clients.start(this.#owner);
    await this.#join(this.#others());
    await this.#clients.work([this.#owner]);
  }

  /** Kills all clients but the heir, and starts them again when it writes. */
  async replace(): Promise<void> {
    const random = seededRandom(this.#seed).stream(`round ${this.kills.length}`);
    await this.#site.sleep(roundMs * (0.5 + random.float()));
    const [former, others] = [this.#owner, this.#others()];
    this.#owner = must(others[random.below(others.length)], 'there is a choice');
    for (const host of this.#others()) if (host !== former) await this.#clients.kill(host);
    const plan = `kill the owner, ${former}, after all others but ${this.#owner}`;
    const span = { plan, hosts: this.#others(), startMs: machineMs(), endMs: Number.NaN };
    const killed = this.#clients.kill(former);
    this.kills.push(span);
    this.#site.deps.note(planText(span));
    try {
      await killed;
      await this.#clients.writesGoOn();
    } finally {
      span.endMs = machineMs();
    }
    await this.#join(this.#others());
  }

  #others(): string[] {
    return clientHosts.filter((host) => host !== this.#owner);
  }

  async #join(hosts: readonly string[]): Promise<void> {
    await Promise.all(hosts.map((host) => this.#clients.start(host)));
    await this.#clients.work(hosts);
  }
}
