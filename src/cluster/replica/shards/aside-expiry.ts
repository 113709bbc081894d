/** Removes the damaged files that a replica has set aside, once it has been whole for a day. */
import { limits } from '../../../runtime/config/index.js';
import type { TimerHandle } from '../../../runtime/io/index.js';
import { groupName } from '../../../store/health/index.js';
import type { HostedDeps, ShardReplica } from './shard-replica.js';

export class AsideExpiry {
  readonly #deps: HostedDeps;
  readonly #checks: TimerHandle;
  #wasRepaired = false;

  /** `whole` returns the replica while its state has no doubts and no failure. */
  constructor(deps: HostedDeps, whole: () => ShardReplica | null) {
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
    this.#wasRepaired = true;
  }

  close(): void {
    this.#checks.cancel();
  }

  async #check({ checkpoint, node }: ShardReplica): Promise<void> {
    const { backend, setting, group: shard } = this.#deps;
    const expiry = { ...setting, wallMs: backend.clock.wallMs(), wasRepaired: this.#wasRepaired };
    const isRemoved = await checkpoint.alone(() => backend.compute('expire-aside', expiry));
    this.#wasRepaired = false;
    if (!isRemoved) return;
    const message = `The files that ${groupName(shard)} had set aside were removed.`;
    backend.events.record('info', 'old files removed', message, { node: node.self.node, shard });
  }
}
