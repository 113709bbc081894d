/**
 * Divides the resources of shared-resources.ts among the clients of a node. A client is the name in
 * a certificate, over all its connections. In plaintext, each connection is a client.
 *
 *   1  Up to a resource's limit, every client is admitted.
 *   2  Beyond it, a client is admitted while it holds no more than remains of the reserve. So the
 *      client that holds most is refused first, and no client takes over half of what it finds.
 *   3  Failing that, the node takes back the oldest revocable unit of the client that holds most,
 *      if that client still holds at least as much as the asking client afterwards.
 *
 * In a row with `waitingMax`, a client waits in place of rule 3. Freed units go to the waiting
 * client that holds least.
 *
 * The event loop is shared by turns: beside other clients, a long read runs in slices, and a long
 * write is followed by a rest.
 *
 * Invariants: a total is the sum of the clients' amounts, and never exceeds limit plus reserve. A
 * refusal names no other client; only `shortages` does.
 */
import { assert, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type SlicePace, SliceTurns } from '../../runtime/io/index.ts';
import { AnswerReads } from './answer-reads.ts';
import { Applications } from './applications.ts';
import {
  type ResourceBounds,
  type ResourceName,
  type SharedResource,
  type ShareHolding,
  sharedResources,
} from './shared-resources.ts';
import { type LoopTiming, WriteRests } from './write-rests.ts';

/** The shard or lease, for a resource that each of them has. */
type Scope = number | string;

/** One connection's access to the shared resources. */
export interface ClientShare {
  /** Null for a caller that is not limited. */
  readonly client: string | null;
  /** Those of the node. Absent for the callers of a whole store. */
  readonly applications?: Applications;
  /** Absent for a caller that is not limited. */
  readonly answers?: AnswerReads;
  /** Throws the row's code. */
  take(resource: ResourceName, amount?: number, scope?: Scope): ShareHolding;
  /** For work that may be left out: null unless half of the limit stays free. */
  takeSpare(resource: ResourceName, amount: number): ShareHolding | null;
  /** Takes units of a row that has `waitingMax`, as soon as the client may have them. */
  wait(resource: ResourceName, amount: number): ShareHolding | Promise<ShareHolding>;
  /** Whether a call waits for the resource. The caller must then release its idle units. */
  mustYield(resource: ResourceName): boolean;
  /** Runs `work` with one unit, for which it waits like `wait`. */
  run<T>(resource: ResourceName, scope: Scope, work: () => Promise<T>): Promise<T>;
  /** Call it for each call of the connection, with the length of its request. */
  called(bytes: number): void;
  /** Runs a write with a request of this length. See `WriteRests`. */
  write<T>(bytes: number, write: () => Promise<T>): Promise<T>;
  /** For a long call that begins now. Undefined while no other connection of a client calls. */
  pace(): SlicePace | undefined;
}

const uncounted = (): ShareHolding => ({ amount: 0, revoke: null, release: () => undefined });

/** For the callers of a whole store. */
export const unlimitedShare: ClientShare = {
  client: null,
  take: uncounted,
  takeSpare: uncounted,
  wait: uncounted,
  mustYield: () => false,
  run: (_resource, _scope, work) => work(),
  called: () => undefined,
  write: (_bytes, write) => write(),
  pace: () => undefined,
};

export class ClientShares {
  readonly applications = new Applications();
  readonly #time: LoopTiming;
  readonly #resources: Record<ResourceName, SharedResource> = { ...sharedResources };
  /** Has no ledger whose total is 0. */
  readonly #ledgers = new Map<ResourceName, Map<Scope, ResourceLedger>>();
  readonly #refusals = new Map<ResourceName, { readonly atMs: number; readonly text: string }>();

  readonly #turns: SliceTurns;
  /** The connection of the newest call of a client, and the time of that call. */
  #caller: ClientShare | null = null;
  #calledMs = Number.NEGATIVE_INFINITY;
  /** The time of the newest call of any other connection. */
  #otherCalledMs = Number.NEGATIVE_INFINITY;
  #shortCalls = 0;

  constructor(time: LoopTiming, bounds: ResourceBounds = {}) {
    this.#time = time;
    this.#turns = new SliceTurns(time);
    for (const name of Object.keys(sharedResources) as ResourceName[]) {
      this.#resources[name] = { ...sharedResources[name], ...bounds[name] };
      this.#ledgers.set(name, new Map());
    }
  }

  /** For a new connection. Null is another node, which has admitted the calls of its clients. */
  of(client: string | null): ClientShare {
    const turn = this.#turns.paceOf(client ?? '');
    const pace = (): SlicePace | undefined => {
      const calledMs = this.#caller === share ? this.#otherCalledMs : this.#calledMs;
      return this.#time.clock.monotonicMs() - calledMs < limits.contendedMs ? turn : undefined;
    };
    const share =
      client === null
        ? { ...unlimitedShare, applications: this.applications, pace }
        : this.#limited(client, pace);
    return share;
  }

  #limited(client: string, pace: ClientShare['pace']): ClientShare {
    let ownShortCalls = 0;
    const rests = new WriteRests(this.#time, () => this.#shortCalls - ownShortCalls);
    const share: ClientShare = {
      client,
      applications: this.applications,
      answers: new AnswerReads(
        (bytes) => this.#wait('answers', 0, client, bytes),
        this.#time.timers,
      ),
      pace,
      write: (bytes, write) => (bytes > limits.sliceBytes ? rests.run(write) : write()),
      called: (bytes) => {
        if (bytes <= limits.sliceBytes) {
          this.#shortCalls++;
          ownShortCalls++;
        }
        if (this.#caller !== share) this.#otherCalledMs = this.#calledMs;
        this.#caller = share;
        this.#calledMs = this.#time.clock.monotonicMs();
      },
      take: (name, amount = 1, scope = 0) => this.#take(name, scope, client, amount),
      takeSpare: (name, amount) => {
        const total = this.#ledgers.get(name)?.get(0)?.total ?? 0;
        const isSpare = total + amount <= this.#resources[name].limit / 2;
        return isSpare ? this.#grant(name, 0, client, amount) : null;
      },
      wait: (name, amount) => this.#wait(name, 0, client, amount),
      mustYield: (name) => {
        const ledger = this.#ledgers.get(name)?.get(0);
        if (ledger === undefined || ledger.waiting.size === 0) return false;
        this.refused(name, ledger);
        return true;
      },
      run: async (name, scope, work) => {
        const holding = await this.#wait(name, scope, client, 1);
        try {
          return await work();
        } finally {
          holding.release();
        }
      },
    };
    return share;
  }

  /**
   * A sentence for each resource that is at its limit, or was refused recently. Short waits are
   * normal under load, so a row with `waitingMax` is at its limit only once a call has waited long.
   */
  shortages(): string[] {
    const nowMs = this.#time.clock.monotonicMs();
    const sinceMs = nowMs - limits.shortageFindingMs;
    return [...this.#ledgers].flatMap(([name, ledgers]) => {
      const { limit, waitingMax, waitFindingMs = limits.waitFindingMs } = this.#resources[name];
      const full = [...ledgers.values()].find((ledger) => {
        if (waitingMax === undefined) return ledger.total >= limit;
        return nowMs - ledger.waitingSinceMs >= waitFindingMs;
      });
      if (full !== undefined) return this.#shortageText(name, full);
      const refusal = this.#refusals.get(name);
      return refusal !== undefined && refusal.atMs > sinceMs ? refusal.text : [];
    });
  }

  /** Records a refusal for `shortages`. The search for the largest holder runs once a second. */
  refused(name: ResourceName, ledger: ResourceLedger): void {
    const atMs = this.#time.clock.monotonicMs();
    if (atMs - (this.#refusals.get(name)?.atMs ?? -Infinity) < limits.healthPollMs) return;
    this.#refusals.set(name, { atMs, text: this.#shortageText(name, ledger) });
  }

  #take(name: ResourceName, scope: Scope, client: string, wanted: number): ShareHolding {
    const resource = this.#resources[name];
    const ledger = this.#ledgerOf(name, scope);
    const amount = countedAmount(resource, wanted);
    if (!ledger.admits(client, amount, resource)) {
      this.refused(name, ledger);
      const taken = ledger.revocableFor(client, amount);
      if (taken === undefined) throw refusalOf(resource, ledger.heldBy(client));
      taken.revoke?.(revocationOf(resource));
      taken.release();
    }
    return this.#grant(name, scope, client, amount);
  }

  #wait(
    name: ResourceName,
    scope: Scope,
    client: string,
    wanted: number,
  ): ShareHolding | Promise<ShareHolding> {
    const resource = this.#resources[name];
    const ledger = this.#ledgerOf(name, scope);
    const queue = ledger.waiting.get(client) ?? new Set();
    const amount = countedAmount(resource, wanted);
    if (queue.size === 0 && ledger.admits(client, amount, resource)) {
      return this.#grant(name, scope, client, amount);
    }
    if (queue.size >= (resource.waitingMax ?? 0)) {
      this.refused(name, ledger);
      throw refusalOf(resource, ledger.heldBy(client));
    }
    ledger.waiting.set(client, queue);
    const sinceMs = this.#time.clock.monotonicMs();
    return new Promise((admit) => queue.add({ amount, sinceMs, admit }));
  }

  #grant(name: ResourceName, scope: Scope, client: string, amount: number): ShareHolding {
    const ledger = this.#ledgerOf(name, scope);
    const { holdings } = ledger.add(client, amount);
    const holding: ShareHolding = {
      amount,
      revoke: null,
      release: () => {
        if (!holdings.delete(holding)) return;
        holding.amount = 0;
        ledger.add(client, -amount);
        while (ledger.waiting.size > 0 && this.#admitWaiting(name, scope, ledger));
        if (ledger.total === 0) this.#ledgers.get(name)?.delete(scope);
      },
    };
    holdings.add(holding);
    return holding;
  }

  /** The waiting client that holds least goes first. Equal clients take turns. False if it must wait. */
  #admitWaiting(name: ResourceName, scope: Scope, ledger: ResourceLedger): boolean {
    const [client, queue] = [...ledger.waiting].reduce((least, other) => {
      return ledger.heldBy(other[0]) < ledger.heldBy(least[0]) ? other : least;
    });
    const [call] = queue;
    assert(call !== undefined, 'a listed client has a waiting call');
    if (!ledger.admits(client, call.amount, this.#resources[name])) return false;
    queue.delete(call);
    ledger.waiting.delete(client);
    if (queue.size > 0) ledger.waiting.set(client, queue);
    call.admit(this.#grant(name, scope, client, call.amount));
    return true;
  }

  #ledgerOf(name: ResourceName, scope: Scope): ResourceLedger {
    const ledgers = this.#ledgers.get(name) as Map<Scope, ResourceLedger>;
    return ledgers.getOrInsertComputed(scope, () => new ResourceLedger());
  }

  #shortageText(name: ResourceName, ledger: ResourceLedger): string {
    const [client, { amount }] = ledger.largest ?? ['no client', { amount: 0 }];
    const { what } = this.#resources[name];
    return `${what} run short; ${client} holds most, ${amount} of ${ledger.total}.`;
  }
}

interface WaitingCall {
  readonly amount: number;
  readonly sinceMs: number;
  readonly admit: (holding: ShareHolding) => void;
}

interface Account {
  amount: number;
  /** Oldest first. */
  readonly holdings: Set<ShareHolding>;
}

/** The amounts that clients hold of one resource. It has no account whose amount is 0. */
export class ResourceLedger {
  total = 0;
  /** The waiting calls of each client, in their order. */
  readonly waiting = new Map<string, Set<WaitingCall>>();
  readonly #accounts = new Map<string, Account>();

  heldBy(client: string): number {
    return this.#accounts.get(client)?.amount ?? 0;
  }

  /** When the oldest waiting call began to wait; Infinity if none waits. */
  get waitingSinceMs(): number {
    let sinceMs = Number.POSITIVE_INFINITY;
    for (const [oldest] of this.waiting.values()) {
      sinceMs = Math.min(sinceMs, oldest?.sinceMs ?? sinceMs);
    }
    return sinceMs;
  }

  get largest(): [client: string, account: Account] | undefined {
    let largest: [string, Account] | undefined;
    for (const entry of this.#accounts) {
      if (largest === undefined || entry[1].amount > largest[1].amount) largest = entry;
    }
    return largest;
  }

  /** Rules 1 and 2. */
  admits(client: string, amount: number, bounds: { limit: number; reserve: number }): boolean {
    const left = bounds.limit - this.total - amount;
    return left >= 0 || this.heldBy(client) <= left + bounds.reserve;
  }

  /** Rule 3. */
  revocableFor(client: string, amount: number): ShareHolding | undefined {
    const account = this.largest?.[1];
    if (account === undefined || account.amount < this.heldBy(client) + 2 * amount)
      return undefined;
    return account.holdings.values().find((one) => one.revoke !== null && one.amount >= amount);
  }

  add(client: string, amount: number): Account {
    const account = this.#accounts.getOrInsertComputed(client, () => ({
      amount: 0,
      holdings: new Set(),
    }));
    account.amount += amount;
    this.total += amount;
    assert(account.amount >= 0, 'a client returns only what it holds');
    if (account.amount === 0) this.#accounts.delete(client);
    return account;
  }
}

/** A single long message or stripe must fit beside the others. */
function countedAmount({ limit }: SharedResource, wanted: number): number {
  return Math.min(wanted, Math.ceil(limit / 2));
}

function refusalOf({ what, code }: SharedResource, held: number): ThemisError {
  const message =
    `The node is short of ${what}, and this client has ${held}. Nothing was done; close or await ` +
    'some of them, or retry later.';
  return new ThemisError(code, message, undefined, { retryAfterMs: limits.rpcRetryAfterMs });
}

function revocationOf({ what }: SharedResource): ThemisError {
  const message =
    `The node ran short of ${what}, and closed the oldest of the client that had most. Start ` +
    'again, and close what you open.';
  return new ThemisError('THEMIS_SNAPSHOT_EXPIRED', message);
}
