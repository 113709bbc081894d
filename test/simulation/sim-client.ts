/**
 * A client: one operation after the other, each retried at whoever leads until it is answered or
 * its time is over. Writes go through a session, so that a retry is applied once; what was not
 * answered in time may have taken effect, and its client goes on as another one.
 */

import { entryKinds } from '../../src/protocols/consensus/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import type {
  ClientRecorder,
  KeyValueInput,
  KeyValueOutput,
} from '../../src/tools/checker/index.ts';
import type { Command } from './kv-machine.ts';
import type { Oracles } from './oracles.ts';
import type { Happening, Scheduler } from './scheduler.ts';
import type { SimNode } from './sim-node.ts';

export interface ClientAround {
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  readonly recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly thinkMs: number;
  readonly keys: number;
  readonly groups: number;
  /** Nodes that may be asked. */
  readonly nodes: () => readonly SimNode[];
  readonly nextProcess: () => number;
  readonly oracles: Oracles;
  /** Runs an oracle; what it throws is the seed's failure. */
  readonly check: (oracle: () => void) => void;
  readonly answered: () => void;
}

const attemptMs = 400;
const operationMs = 2_500;

interface Session {
  readonly client: number;
  sequence: number;
}

export class SimClient {
  readonly #around: ClientAround;
  #process: number;
  #sessions = new Map<number, Session>();
  #isStopped = false;
  /** An operation is under way. */
  isBusy = false;
  #count = 0;

  constructor(around: ClientAround) {
    this.#around = around;
    this.#process = around.nextProcess();
    this.#think();
  }

  /** Begins no operation any more. */
  stop(): void {
    this.#isStopped = true;
  }

  #think(): void {
    const { scheduler, random, thinkMs } = this.#around;
    scheduler.after(1 + random.float() * thinkMs * 2, () => {
      if (!this.#isStopped) this.#begin();
    });
  }

  #begin(): void {
    const { random, groups, keys, recorder, scheduler } = this.#around;
    const group = random.below(groups);
    const input = this.#input(`${group}:k${random.below(keys)}`);
    this.isBusy = true;
    const id = recorder.invoke(this.#process, input);
    const untilMs = scheduler.nowMs + operationMs;
    let isOver = false;
    const end = (output: KeyValueOutput | 'unknown' | 'failed'): void => {
      if (isOver) return;
      isOver = true;
      this.isBusy = false;
      if (output === 'unknown') {
        recorder.unknown(id);
        this.#process = this.#around.nextProcess();
        this.#sessions.delete(group);
      } else if (output === 'failed') recorder.failed(id);
      else {
        recorder.ok(id, output);
        this.#around.answered();
      }
      this.#think();
    };
    if (input.f === 'get') this.#read(group, input.key, untilMs, end);
    else this.#write(group, input as Command, untilMs, end);
  }

  #input(key: string): KeyValueInput {
    const { random } = this.#around;
    const value = `${this.#process}.${++this.#count}`;
    const choice = random.below(20);
    if (choice < 9) return { f: 'get', key };
    if (choice < 15) return { f: 'put', key, value };
    if (choice < 17) return { f: 'append', key, value: `,${value}` };
    if (choice < 18) return { f: 'delete', key };
    return { f: 'cas', key, from: random.chance(0.5) ? null : '0', to: value };
  }

  #read(
    group: number,
    key: string,
    untilMs: number,
    end: (output: KeyValueOutput | 'failed') => void,
  ): void {
    const { scheduler, oracles } = this.#around;
    let isOpen = true;
    let next: Happening | null = null;
    const attempt = (): void => {
      if (scheduler.nowMs >= untilMs) {
        isOpen = false;
        end('failed');
        return;
      }
      const node = this.#leader(group);
      const machine = node?.machines.get(group);
      if (node !== null && machine !== undefined) {
        const committed = oracles.committed(group);
        node.replica.readIndex(group).then(
          (index) => {
            this.#around.check(() => oracles.read(group, index, committed));
            machine.whenApplied(index, () => {
              if (!isOpen || !node.isAlive) return;
              isOpen = false;
              if (next !== null) next.isCancelled = true;
              end(machine.get(key));
            });
          },
          // Somebody else is asked at the next attempt.
          () => undefined,
        );
      }
      next = scheduler.after(attemptMs, attempt);
    };
    attempt();
  }

  #write(
    group: number,
    command: Command,
    untilMs: number,
    end: (output: KeyValueOutput | 'unknown' | 'failed') => void,
  ): void {
    const { scheduler } = this.#around;
    let isOpen = true;
    let isSent = false;
    let next: Happening | null = null;
    const close = (output: KeyValueOutput | 'unknown' | 'failed'): void => {
      if (next !== null) next.isCancelled = true;
      if (isOpen) end(output);
      isOpen = false;
    };
    let sequence = 0;
    const attempt = (): void => {
      if (scheduler.nowMs >= untilMs) {
        close(isSent ? 'unknown' : 'failed');
        return;
      }
      const node = this.#leader(group);
      const session = this.#sessions.get(group);
      if (node !== null && session === undefined) this.#open(node, group);
      else if (node !== null && session !== undefined && node.replica.replica(group)?.canPropose) {
        if (sequence === 0) sequence = ++session.sequence;
        isSent = true;
        const payload = Buffer.from(JSON.stringify(command));
        const { client } = session;
        node.machines.get(group)?.whenAnswered(client, sequence, (answer, index) => {
          if (!node.isAlive) return;
          if (isOpen) this.#around.oracles.acknowledged(group, index);
          if (answer !== 'expired') close(answer);
          // Whether an earlier attempt was applied before the session ended is not known.
          else close('unknown');
        });
        const draft = { kind: entryKinds.command, payload, client, clientSequence: sequence };
        node.replica.propose(group, [draft]);
      }
      next = scheduler.after(session === undefined ? 60 : attemptMs, attempt);
    };
    attempt();
  }

  #open(node: SimNode, group: number): void {
    if (node.replica.replica(group)?.canPropose !== true) return;
    const nonce = `${this.#process}/${group}/${++this.#count}`;
    node.machines.get(group)?.whenOpened(nonce, (client) => {
      if (!this.#sessions.has(group)) this.#sessions.set(group, { client, sequence: 0 });
    });
    const payload = Buffer.from(nonce);
    const draft = { kind: entryKinds.sessionStart, payload, client: 0, clientSequence: 0 };
    node.replica.propose(group, [draft]);
  }

  /** Somebody who says that it leads; now and then not the newest. */
  #leader(group: number): SimNode | null {
    const leading: SimNode[] = [];
    for (const node of this.#around.nodes()) {
      const { replica, isAlive } = node;
      if (!isAlive || !replica.isRunning) continue;
      if (replica.replica(group)?.role.kind === 'leader') leading.push(node);
    }
    if (leading.length === 0) return null;
    return leading[this.#around.random.below(leading.length)] ?? null;
  }
}
