/**
 * The promise of five replicas, step by step. Clients go on throughout, and no read or write of a
 * key may fail:
 *
 *   1  a cluster that was founded with three replicas gets five, while one node is away
 *   2  two nodes are away: health says so, and no third may stop
 *   3  while they stay away, the cluster goes to three replicas, and to five again
 *   4  they return, and two others lose their disks at once
 *
 * A large value is written before step 1 and in step 2; each step reads them.
 */
import { MiB, must } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type { Health } from '../../../src/store/contract/index.ts';
import { location } from '../engine/engine-disk.ts';
import type { SimulationRun } from '../simulation-run.ts';
import type { NodesOperator } from './nodes-operator.ts';
import type { NodesSwarm } from './nodes-swarm.ts';
import type { SimClientProcess } from './sim-client-process.ts';
import type { SimLand } from './sim-land.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

export interface TwoAwayDeps {
  readonly run: SimulationRun;
  readonly swarm: NodesSwarm;
  readonly machines: readonly SimMachine[];
  readonly clients: readonly SimClientProcess[];
  readonly land: SimLand;
  readonly operator: NodesOperator;
}

const livenessMs = 60_000;
const lookMs = 500;

export class TwoAway {
  readonly #deps: TwoAwayDeps;
  readonly #draw: RandomStream;
  /** The keys of the large values; each value repeats its key. */
  readonly #large: Buffer[] = [];
  #away: readonly SimMachine[] = [];

  constructor(deps: TwoAwayDeps) {
    this.#deps = deps;
    this.#draw = deps.run.random.stream('two away');
  }

  run(): void {
    const { run, swarm, machines, clients } = this.#deps;
    run.until(livenessMs, 'clients connect', () => (clients[0]?.store ? null : 'one has not'));
    this.#writeLarge();
    if (swarm.replicas !== 5) {
      this.#setReplicas(5);
      this.#takeAway(this.#choose(1, machines));
      this.#untilVoters(Math.min(5, machines.length - 1));
      this.#bringBack();
    }
    this.#untilWhole();
    const first = this.#choose(2, machines);
    this.#takeAway(first);
    this.#writeLarge();
    this.#readLarge();
    this.#untilHealth('no third node may stop', ({ verdict, groups, nodes }) => {
      const held = groups.filter(({ mayFail }) => mayFail === 0).flatMap((one) => one.nodes);
      const needed = nodes.filter((one) => one.condition !== 'silent' && held.includes(one.node));
      return verdict === 'degraded' && needed.every(({ whyNotStop }) => whyNotStop !== null);
    });
    this.#setReplicas(3);
    this.#untilVoters(3);
    this.#readLarge();
    this.#setReplicas(5);
    this.#untilVoters(Math.min(5, machines.length - 2));
    this.#bringBack();
    this.#untilWhole();
    this.#loseDisks(
      this.#choose(
        2,
        machines.filter((one) => !first.includes(one)),
      ),
    );
    this.#readLarge();
    this.#bringBack();
    this.#untilWhole();
  }

  get #present(): SimMachine[] {
    return this.#deps.machines.filter((one) => !this.#away.includes(one));
  }

  #choose(count: number, among: readonly SimMachine[]): SimMachine[] {
    const rest = [...among];
    return Array.from({ length: count }).flatMap(() =>
      rest.splice(this.#draw.below(rest.length), 1),
    );
  }

  #takeAway(chosen: readonly SimMachine[]): void {
    const { land, machines, clients, run } = this.#deps;
    const hosts = [...machines.map(({ address }) => address), ...clients.map(({ name }) => name)];
    this.#away = chosen;
    for (const machine of chosen) {
      const how = (['killed', 'power', 'cut off'] as const)[this.#draw.below(3)] ?? 'killed';
      if (how !== 'cut off') {
        machine.end(how);
        continue;
      }
      run.note(`node ${machine.number} is cut off`);
      for (const host of hosts) {
        land.cut(host, machine.address);
        land.cut(machine.address, host);
      }
    }
  }

  #loseDisks(chosen: readonly SimMachine[]): void {
    this.#away = chosen;
    for (const machine of chosen) {
      machine.end('power');
      machine.healing.suffered('files');
      machine.disk.remove(location);
    }
  }

  #bringBack(): void {
    this.#deps.land.heal();
    for (const machine of this.#away) machine.restart();
    this.#away = [];
  }

  #setReplicas(replicas: number): void {
    this.#poll(`${replicas} replicas are recorded`, () =>
      this.#deps.operator.setReplicas(replicas),
    );
  }

  /** Waits until each data shard has this many voters: at least for five, and exactly for three. */
  #untilVoters(count: number): void {
    this.#until(`shards have ${count} voters`, () => {
      const statuses = this.#present.flatMap(({ node }) => node?.status() ?? []);
      const led = statuses.flatMap(({ groups }) => groups.filter(({ isServing }) => isServing));
      const other = statuses[0]?.shards.slice(1).find(({ shard }) => {
        const length = led.find(({ group }) => group === shard)?.voters.length ?? 0;
        return count === 3 ? length !== 3 : length < count;
      });
      return other === undefined ? null : `shard ${other.shard} is to be at ${other.members}`;
    });
  }

  #untilWhole(): void {
    this.#until('all vote', () => whyNotVoters(this.#deps.machines));
    this.#untilHealth('two nodes may fail', ({ verdict, mayFail, nodes }) => {
      return verdict === 'healthy' && mayFail === 2 && nodes.every((one) => !one.whyNotStop);
    });
  }

  /** Like `run.until`, which would ask after every event. */
  #until(what: string, whyNot: () => string | null): void {
    this.#poll(what, async () => {
      const why = whyNot();
      if (why !== null) this.#deps.run.note(why);
      return why === null;
    });
  }

  #untilHealth(what: string, holds: (health: Health) => boolean): void {
    this.#poll(what, async () => {
      const health = await must(this.#present[0]?.node, 'a node runs').health();
      this.#deps.run.note(health.sentence);
      return holds(health);
    });
  }

  #writeLarge(): void {
    const key = Buffer.from(`large ${this.#large.length}`);
    this.#large.push(key);
    this.#poll(`${key} is written`, async () => {
      await this.#store.put(key, Buffer.alloc(MiB + 1, key));
      return true;
    });
  }

  #readLarge(): void {
    for (const key of this.#large) {
      this.#poll(`${key} is read`, async () => {
        if ((await this.#store.get(key))?.equals(Buffer.alloc(MiB + 1, key))) return true;
        throw new Error(`acknowledged: ${key} is lost`);
      });
    }
  }

  get #store() {
    return must(this.#deps.clients[0]?.store, 'the client is connected');
  }

  /** Repeats `attempt` until it resolves with true. A rejection fails the seed. */
  #poll(what: string, attempt: () => Promise<boolean>): void {
    const { run } = this.#deps;
    if (run.hasFailed) return;
    run.note(`waits until ${what}`);
    const repeat = async (): Promise<void> => {
      while (!(await attempt())) {
        await new Promise<void>((resolve) => run.scheduler.after(lookMs, resolve));
      }
    };
    run.wait(livenessMs, what, repeat());
  }
}
