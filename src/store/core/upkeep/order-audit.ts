/**
 * Verifies in the background that no key of the state has a newer version in a lower level of
 * LevelDB, and compacts a key that has (native/leveldb/order.h). The first pass over tables of an
 * unverified order lets gets stop at the first level again.
 */
import {
  beginningOf,
  isThemisError,
  printableText,
  type ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { toUserKey, userKeysEnd } from '../../../storage/state/index.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import { AuditLoop, type AuditLoopDeps } from './audit-loop.ts';
import type { Checkpoint } from './checkpoint.ts';

export interface OrderAuditDeps extends AuditLoopDeps {
  readonly backend: Backend;
  readonly state: OpenState;
  readonly checkpoint: Checkpoint;
  readonly stateDamaged: (error: ThemisError) => void;
}

const shownKeyBytes = 128;

export class OrderAudit {
  readonly #deps: OrderAuditDeps;
  readonly #loop: AuditLoop;
  #fixedKeys = 0;

  constructor(deps: OrderAuditDeps) {
    this.#deps = deps;
    this.#loop = new AuditLoop(deps, {
      job: 'audit',
      firstDelayMs: limits.auditDelayMs,
      stepBytes: limits.orderStepBytes,
      step: () => this.#step(),
    });
  }

  /** Sentences for health(). */
  get findings(): string[] {
    const [count, { failure }] = [this.#fixedKeys, this.#loop];
    const keys = count === 1 ? 'one key' : `${count} keys`;
    const fixed = `At least ${keys} had an outdated version that hid the newest, which is fixed. Themis up to 0.2.0 may have misread the keys in the events, and others.`;
    return [
      ...(count === 0 ? [] : [fixed]),
      ...(failure === null ? [] : [`The audit of the order of keys has failed: ${failure}`]),
    ];
  }

  /** Does not wait for a running step; closing the state does. */
  close(): void {
    this.#loop.close();
  }

  async #step(): Promise<{ readonly bytes: number; readonly endsPass: boolean }> {
    try {
      const step = await this.#deps.state.store.tables?.checkOrder(limits.orderStepBytes);
      if (step === undefined) return { bytes: limits.stateFileBytes, endsPass: false };
      if (step.fixed !== null) this.#report(step.fixed);
      return step;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT') && !this.#loop.isClosed) {
        this.#deps.stateDamaged(error);
      }
      throw error;
    }
  }

  #report(stored: Buffer): void {
    this.#fixedKeys++;
    const isOwn = stored.compare(userKeysEnd) >= 0;
    const key = printableText(beginningOf(isOwn ? stored : toUserKey(stored), shownKeyBytes));
    const subject = isOwn ? 'An internal key' : `The key ${key}`;
    const message = `${subject} had an outdated version that hid the newest, which is fixed.`;
    this.#deps.backend.events.record('warn', 'stale key fixed', message, { key });
  }
}
