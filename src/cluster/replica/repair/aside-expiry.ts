/** Removes the damaged files that a replica has set aside, once it has been whole for a day. */
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import { groupName } from '../../../store/health/index.ts';
import type { HostedDeps, OpenReplica } from '../shard/open-replica.ts';

/** A task may start a thread, so one runs only after a start or a repair, and once a day. */
export class AsideExpiry {
  readonly #deps: HostedDeps;
  readonly #checks: TimerHandle;
  #repairs = 0;
  /** The repairs before the last check, and the wall time from which its day counts. */
  #checked = { repairs: 0, sinceMs: Number.NEGATIVE_INFINITY };

  /** `whole` returns the replica while its state has no doubts and no failure. */
  constructor(deps: HostedDeps, whole: () => OpenReplica | null) {
    const { timers, events } = deps.backend;
    this.#deps = deps;
    this.#checks = timers.every(limits.asideCheckMs, () => {
      const replica = whole();
      if (deps.isReadOnly || replica?.checkpoint.conditions.plan.action !== 'serve') return;
      this.#check(replica).catch((error) => events.workFailed('The removal of old files', error));
    });
  }

  /** Restarts the day. */
  repaired(): void {
    this.#repairs++;
  }

  close(): void {
    this.#checks.cancel();
  }

  async #check({ checkpoint, driver }: OpenReplica): Promise<void> {
    const { backend, setting, group: shard } = this.#deps;
    const repairs = this.#repairs;
    const wasRepaired = repairs > this.#checked.repairs;
    const wallMs = backend.clock.wallMs();
    const ageMs = wallMs - this.#checked.sinceMs;
    if (!wasRepaired && ageMs >= 0 && ageMs < limits.asideKeptMs) return;

    const expire = () => backend.compute('expire-aside', { ...setting, wallMs, wasRepaired });
    const { isRemoved, sinceMs } = await checkpoint.alone(expire);
    this.#checked = { repairs, sinceMs };
    if (!isRemoved) return;
    const message = `The files that ${groupName(shard)} had set aside were removed.`;
    backend.events.record('info', 'old files removed', message, { node: driver.self.node, shard });
  }
}
