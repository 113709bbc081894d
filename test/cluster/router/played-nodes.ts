/** Nodes of one shard, without consensus: the log passes to whoever the test lets lead. */

import { ShardLeader } from '../../../src/cluster/router/routes/shard-leader.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import type { SessionWrite, ShardService } from '../../../src/store/contract/shard-service.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

/** Answers a write when the test says so. */
interface Taken extends SessionWrite {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export const leaderWaitMs = 1_000;

export class PlayedNodes {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  /** Keys in the order of the log, for each session what it wrote last. */
  readonly log: string[] = [];
  readonly newest = new Map<number, number>();
  leader: number | null = 1;
  /** Taken by the leader, and not in the log. */
  taken: Taken[] = [];
  /** What the next write is refused with. */
  refusal: ThemisError | null = null;
  /** Who was asked what. */
  readonly asked: string[] = [];
  readonly held: string[] = [];
  readonly services: ShardService[] = [1, 2, 3].map((node) => this.#service(node));
  /** Nodes that the client takes for members of the shard, until it looks for others. */
  known: readonly number[] = [1, 2, 3];
  readonly route = new ShardLeader({
    group: 1,
    services: () => this.services.filter(({ node }) => this.known.includes(node)),
    timers: this.timers,
    keepAlive: () => {
      this.held.push('held');
      return () => this.held.push('let go');
    },
    leaderWaitMs,
    leaderMissing: () => {
      this.known = [1, 2, 3];
    },
  });

  /** Commits what the leader has taken. */
  commit(count = this.taken.length): void {
    for (const write of this.taken.splice(0, count)) {
      this.#append(write);
      write.resolve();
    }
  }

  /** The leader is lost; so many of the writes that it took are in the next one's log. */
  lose(survivors: number, next: number | null, cause?: ThemisError): void {
    this.leader = next;
    for (const [at, write] of this.taken.splice(0).entries()) {
      if (at < survivors) this.#append(write);
      write.reject(new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'lost', cause));
    }
  }

  /** Lets time pass, and all that waits for nothing else happen. */
  async pass(ms = 0): Promise<void> {
    for (let i = 0; i <= ms; i++) {
      for (let turn = 0; turn < 30; turn++) await Promise.resolve();
      if (i < ms) this.clock.advance(1);
    }
  }

  #append({ client, sequence, operations }: SessionWrite): void {
    this.newest.set(client, sequence);
    for (const { key } of operations) this.log.push(Buffer.from(key).toString());
  }

  #service(node: number): ShardService {
    const check = (what: string): void => {
      this.asked.push(`${node} ${what}`);
      if (this.leader === node) return;
      const leader = this.leader ?? undefined;
      throw new ThemisError('THEMIS_NOT_LEADER', 'another one', undefined, { leader });
    };
    const played: Partial<ShardService> = {
      group: 1,
      node,
      version: null,
      attachSession: async (client) => {
        check('attach');
        const opened = client ?? this.newest.size + 1;
        if (client === null) this.newest.set(opened, 0);
        const newest = this.newest.get(opened);
        if (newest === undefined) throw new ThemisError('THEMIS_SESSION_EXPIRED', 'evicted');
        return { client: opened, newest };
      },
      write: async (write) => {
        check('write');
        const last = this.taken.findLast(({ client }) => client === write.client)?.sequence;
        const newest = last ?? this.newest.get(write.client);
        if (!this.newest.has(write.client))
          throw new ThemisError('THEMIS_SESSION_EXPIRED', 'evicted');
        if (write.after !== newest) throw new ThemisError('THEMIS_SESSION_GAP', 'a gap');
        const { refusal } = this;
        this.refusal = null;
        if (refusal !== null) throw refusal;
        return new Promise((resolve, reject) => this.taken.push({ ...write, resolve, reject }));
      },
      getMany: async (keys) => {
        check('read');
        return keys.map(() => Buffer.from(`${node}`));
      },
    };
    return played as ShardService;
  }
}
