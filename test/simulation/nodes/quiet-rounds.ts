/**
 * The profile `quiet`: every call ends without a later write to wake it. In each round:
 *
 *   1  two clients make every kind of call, one of them with `timeoutMs`; a replica may move
 *   2  a leader is cut off, with the new member if there is one. A third client sends it writes
 *      that it cannot commit
 *   3  the writes stop, and the third client vanishes, so that the next leader's log stays short
 *   4  the links heal, and no call begins. All calls must end, and no node may keep a wait
 */
import { harmless, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { EveryCall } from './every-call.ts';
import { publicStoreOf } from './isolation-user.ts';
import type { SimClientProcess } from './sim-client-process.ts';
import type { SimMachine } from './sim-machine.ts';
import type { TwoAwayDeps } from './two-away.ts';
import { whyNotVoters } from './whole-nodes.ts';

const rounds = 2;
const livenessMs = 60_000;
/** A call may wait for a leader, and as long again for the outcome of its write. */
const settleMs = 2 * limits.leaderWaitMs;
const burstWrites = 150;

export class QuietRounds {
  readonly #deps: TwoAwayDeps;
  readonly #draw: RandomStream;
  readonly #answered: () => void;

  constructor(deps: TwoAwayDeps, answered: () => void) {
    this.#deps = deps;
    this.#draw = deps.run.random.stream('quiet rounds');
    this.#answered = answered;
  }

  run(): void {
    const { run, clients } = this.#deps;
    const [doomed, ...others] = clients as [SimClientProcess, ...SimClientProcess[]];
    const users: EveryCall[] = [];
    this.#untilReady();
    for (const { name, store: connected, timeoutMs } of others) {
      const store = must(connected, 'the client is connected');
      const deps = { run, store, timeoutMs, answered: this.#answered };
      const opened = publicStoreOf(store, run.scheduler).then((db) => {
        users.push(new EveryCall({ ...deps, db, random: run.random.stream(`calls of ${name}`) }));
      });
      run.wait(livenessMs, 'a client opens', opened);
    }
    for (let round = 0; round < rounds && !run.hasFailed; round++) this.#round(users, doomed);
  }

  #round(users: readonly EveryCall[], doomed: SimClientProcess): void {
    const { run, land, machines, operator, swarm } = this.#deps;
    const draw = this.#draw;
    const shard = 1 + draw.below(swarm.shards);
    const store = must(doomed.store, 'the client is connected');
    const keys = Array.from({ length: burstWrites * swarm.shards }, (_, at) => {
      return Buffer.from(`burst/${at}`);
    }).filter((key) => store.shardOf(key) === shard);
    // Opens the session, which a leader without a quorum cannot.
    run.wait(livenessMs, 'a write', store.delete(must(keys[0], 'the shard has keys')));
    for (const user of users) user.start({ hasLargeValues: draw.chance(0.1) });
    const newcomer = machines.find(({ dormantGroups }) => dormantGroups.includes(shard));
    const isMoving = draw.chance(0.5);
    if (isMoving) operator.move(draw, shard);
    this.#pass(100 + draw.below(300));
    this.#cutOffLeader(shard, isMoving ? newcomer : undefined);
    for (const key of keys) store.delete(key).catch(harmless('its client vanishes'));
    this.#pass(50 + draw.below(300));
    doomed.vanish();
    for (const user of users) user.stopWrites();
    this.#pass(draw.below(3_000));
    for (const user of users) user.stop();
    land.heal();
    run.note('the links are healed');
    const first = (whys: (string | null)[]) => whys.find((why) => why !== null) ?? null;
    run.until(settleMs, 'calls end', () => first(users.map(({ oldest }) => oldest)));
    run.until(settleMs, 'nodes rest', () => first(machines.map((one) => one.whyNotIdle())));
    doomed.start();
    this.#untilReady();
  }

  /** Clients reach both sides. */
  #cutOffLeader(shard: number, companion: SimMachine | undefined): void {
    const { run, land, machines } = this.#deps;
    const leads = (machine: SimMachine) => machine.replicaOf(shard)?.role.kind === 'leader';
    run.until(livenessMs, 'an election', () => (machines.some(leads) ? null : 'nobody leads'));
    const inside = machines.filter((machine) => leads(machine) || machine === companion);
    const outside = machines.filter((machine) => !inside.includes(machine));
    for (const { address: one } of inside) {
      for (const { address: other } of outside) {
        land.cut(one, other);
        land.cut(other, one);
      }
    }
    run.note(`nodes ${inside.map(({ number }) => number)} are cut off, with shard ${shard}`);
  }

  #untilReady(): void {
    const { run, clients, machines } = this.#deps;
    run.until(livenessMs, 'a round can begin', () => {
      return clients.every(({ store }) => store) ? whyNotVoters(machines) : 'a client connects';
    });
  }

  #pass(ms: number): void {
    const { run } = this.#deps;
    run.scheduler.run(run.scheduler.nowMs + ms, () => run.hasFailed);
  }
}
