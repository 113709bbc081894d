/**
 * Runs the commands that no single leader decides. A commit over shards locks its keys for two
 * rounds of the logs, so transactions on a busy counter would commit one at a time. The commands
 * with additions therefore share transactions: those that arrive during one form the next.
 *
 * After a conflict, which shows that other clients write the same counters, the next groups take a
 * turn on their counters at a leader. The clients' groups then queue instead of conflicting.
 *
 * Invariant: a command gets no error that another command has caused.
 */
import {
  isRefused,
  nameOf,
  type Reads,
  type Transactions,
} from '../../../protocols/transaction/index.ts';
import { codeOf, Deferred, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Clock, type Timers, within } from '../../../runtime/io/index.ts';
import {
  type CommandOutcome,
  isAddition,
  type Step,
  type StoreCommand,
  stepBytes,
  transactCommand,
  transactCommands,
} from '../../../store/writes/index.ts';

interface WaitingCommand {
  readonly command: StoreCommand;
  readonly steps: readonly Step[];
  readonly bytes: number;
  readonly result: Deferred<CommandOutcome>;
}

export interface MergedCommandsDeps {
  readonly transactions: Transactions;
  readonly shardOf: (key: Uint8Array) => number;
  readonly timers: Timers;
  /** The clock by which values expire. */
  readonly clock: Pick<Clock, 'wallMs'>;
}

/** Refusals of a commit that one of its commands may cause. */
const ownRefusals = /_TOO_LARGE$|^THEMIS_(ABORTED|PERMISSION_DENIED)$/;

/** Turns hide the other clients, so after so many groups one tries without a turn again. */
const groupsWithTurns = 32;

export class MergedCommands {
  readonly #deps: MergedCommandsDeps;
  readonly #waiting: WaitingCommand[] = [];
  #isDraining = false;
  #turnsLeft = 0;

  constructor(deps: MergedCommandsDeps) {
    this.#deps = deps;
  }

  /** `steps` are those of one plan of the command. Throws THEMIS_OVERLOADED. */
  run(command: StoreCommand, steps: readonly Step[]): Promise<CommandOutcome> {
    if (command.wantsVersion || !steps.some(isAddition)) {
      return transactCommand(this.#deps.transactions, command, steps);
    }
    if (this.#waiting.length >= limits.transactionsWaitingMax) {
      const message = `${this.#waiting.length} commits are unfinished; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const result = new Deferred<CommandOutcome>();
    this.#waiting.push({ command, steps, bytes: stepBytes(steps), result });
    if (!this.#isDraining) void this.#drain();
    return result.promise;
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    while (this.#waiting.length > 0) {
      const group = this.#nextGroup().filter(isWanted);
      if (group.length === 0) continue;
      // A group that waits for a shard without a leader must not hold up the next for long.
      await within(this.#deps.timers, limits.transactionTurnMs, this.#commit(group));
    }
    this.#isDraining = false;
  }

  #nextGroup(): WaitingCommand[] {
    let [steps, bytes] = [0, 0];
    const end = this.#waiting.findIndex((one, at) => {
      steps += one.steps.length;
      bytes += one.bytes;
      return at > 0 && (steps > limits.mergedStepsMax || bytes > limits.messagePartBytes);
    });
    return this.#waiting.splice(0, end < 0 ? this.#waiting.length : end);
  }

  /** The counters of the lowest shard. A turn at each further one would cost a round trip. */
  #busyKeys(group: readonly WaitingCommand[]): { shard: number; keys: Reads } | null {
    if (this.#turnsLeft === 0) return null;
    this.#turnsLeft--;
    const counters = group.flatMap(({ steps }) => steps.filter(isAddition));
    const byShard = Map.groupBy(counters, ({ key }) => this.#deps.shardOf(key));
    const shard = Math.min(...byShard.keys());
    const names = new Set(byShard.get(shard)?.map(({ key }) => nameOf(key)));
    return { shard, keys: { keys: [...names], spans: [] } };
  }

  async #commit(group: readonly WaitingCommand[]): Promise<void> {
    const { transactions, clock } = this.#deps;
    let isSent = false;
    let attempts = 0;
    const watched: Transactions = {
      close: () => transactions.close(),
      run: (work, budget) => {
        const commit: typeof work.commit = async (attempt) => {
          isSent = true;
          try {
            await work.commit(attempt);
          } catch (error) {
            isSent = !isRefused(error);
            throw error;
          }
        };
        const run: typeof work.run = (attempt) => {
          if (attempts++ > 0) this.#turnsLeft = groupsWithTurns;
          return work.run(attempt);
        };
        const busyKeys = () => this.#busyKeys(group);
        return transactions.run({ ...work, run, commit, busyKeys }, budget);
      },
    };
    const commands = group.map(({ command }) => command);
    const [wallMs, expected] = [() => clock.wallMs(), group.map(({ steps }) => steps)];
    try {
      const outcomes = await transactCommands(watched, commands, { wallMs, expected });
      for (const [at, { result }] of group.entries()) {
        result.resolve(must(outcomes[at], 'each command has an outcome'));
      }
    } catch (error) {
      const isUnwritten = !isSent || ownRefusals.test(codeOf(error) ?? '');
      if (isUnwritten && group.length > 1) this.#repeat(group);
      else for (const { result } of group) result.reject(error);
    }
  }

  /** For a group that has written nothing. */
  #repeat(group: readonly WaitingCommand[]): void {
    const wanted = group.filter(isWanted);
    if (wanted.length < group.length) {
      // Under overload signals fire often, and the others must go on sharing their transactions.
      this.#waiting.unshift(...wanted);
      if (!this.#isDraining) void this.#drain();
      return;
    }
    for (const { command, steps, result } of group) {
      transactCommand(this.#deps.transactions, command, steps).then(result.resolve, result.reject);
    }
  }
}

/** For a command that is not sent, or was refused. Rejects it if its signal has fired. */
function isWanted({ command: { sending }, result }: WaitingCommand): boolean {
  try {
    sending?.();
    sending?.refused?.();
    return true;
  } catch (error) {
    result.reject(error);
    return false;
  }
}
