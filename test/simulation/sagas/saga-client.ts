/**
 * A client that starts sagas one after the other, and again with the same id when the process
 * exited before it answered. So each saga ends, and its caller receives the outcome.
 */

import type { Sagas } from '../../../src/protocols/saga/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type { Scheduler } from '../scheduler.ts';
import { accounts, type LedgerTx, type Transfer } from './saga-ledger.ts';

export interface SagaClientAround {
  readonly name: string;
  readonly random: RandomStream;
  readonly scheduler: Scheduler;
  readonly thinkMs: number;
  /** Those of the process that runs, or null. */
  readonly sagas: () => Sagas<LedgerTx> | null;
  /** `isDone`: all steps took effect. */
  readonly ended: (id: string, isDone: boolean) => void;
  readonly fail: (error: unknown) => void;
}

const failures = [
  'nowhere',
  'nowhere',
  'nowhere',
  'nowhere',
  'at the service',
  'behind it',
] as const;

export class SagaClient {
  readonly #around: SagaClientAround;
  #open: { readonly id: string; readonly transfer: Transfer } | null = null;
  #isStopped = false;
  #life = 0;
  #count = 0;

  constructor(around: SagaClientAround) {
    this.#around = around;
    this.#think();
  }

  get isBusy(): boolean {
    return this.#open !== null;
  }

  /** Begins no saga any more. */
  stop(): void {
    this.#isStopped = true;
  }

  /** The process was killed: nobody answers. */
  lost(): void {
    this.#life++;
    this.#think();
  }

  #think(): void {
    const { scheduler, random, thinkMs, sagas } = this.#around;
    const life = this.#life;
    scheduler.after(0.1 + random.float() * thinkMs * 2, () => {
      if (life !== this.#life || (this.#isStopped && !this.isBusy)) return;
      const found = sagas();
      if (found === null) this.#think();
      else void this.#transfer(found, life);
    });
  }

  async #transfer(sagas: Sagas<LedgerTx>, life: number): Promise<void> {
    this.#open ??= { id: `${this.#around.name}-${++this.#count}`, transfer: this.#newTransfer() };
    const { id, transfer } = this.#open;
    try {
      await sagas.run('transfer', transfer, id);
      if (life === this.#life) this.#end(id, true);
    } catch (error) {
      if (life !== this.#life) return;
      if (codeOf(error) === 'THEMIS_SAGA_COMPENSATED') this.#end(id, false);
      else if (codeOf(error) !== 'THEMIS_CLOSED') {
        this.#around.fail(new Error(`saga ${id}: ${codeOf(error)}: ${messageOf(error)}`));
      }
    }
    if (life === this.#life) this.#think();
  }

  #end(id: string, isDone: boolean): void {
    this.#open = null;
    this.#around.ended(id, isDone);
  }

  #newTransfer(): Transfer {
    const { random } = this.#around;
    const account = (): string => accounts[random.below(accounts.length)] ?? accounts[0];
    const fails = failures[random.below(failures.length)] ?? 'nowhere';
    return { from: account(), to: account(), amount: 1 + random.below(9), fails };
  }
}
