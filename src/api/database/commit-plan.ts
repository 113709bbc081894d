/** Turns the operations of `db.commit` into the steps of a command, and its outcome into a result. */
import { brokenFence, type Fence } from '../../protocols/leases/index.ts';
import { nameOf, type TransactionOperation } from '../../protocols/transaction/index.ts';
import {
  assert,
  bufferOf,
  type CommitRefusal,
  isThemisError,
  must,
  ThemisError,
} from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import {
  type CommandOutcome,
  type CommandPlan,
  expiryOf,
  type PlanGet,
  type RefusedCommand,
  type Step,
  someVersion,
  stoppedClock,
} from '../../store/writes/index.ts';
import { additionOf, incrementRefused, quotedKey } from '../level/index.ts';
import {
  type CommitKeyPart,
  type CommitPart,
  earlierWrites,
  type PlannedPart,
} from './commit-parts.ts';
import type { CommitResult } from './commit-types.ts';

type WallClock = Pick<Clock, 'wallMs'>;

/** Invariant: `#steps` and `#ends` are those of the last plan, which the store has decided. */
export class CommitPlan<Part extends PlannedPart = CommitPart> {
  readonly parts: readonly Part[];
  readonly #fences: readonly Fence[];
  readonly #clock: WallClock;
  readonly #earlier: ReturnType<typeof earlierWrites>;
  readonly #hasSeveralModules: boolean;
  #steps: Step[] = [];
  /** For each part, the index after its last step. */
  #ends: number[] = [];

  /** Throws THEMIS_CONFIG_INVALID. */
  constructor(parts: readonly Part[], fences: readonly Fence[], clock: WallClock) {
    this.parts = parts;
    this.#fences = fences;
    this.#clock = clock;
    this.#earlier = earlierWrites(parts);
    this.#hasSeveralModules = parts.findIndex(isOfModule) !== parts.findLastIndex(isOfModule);
  }

  readonly plan: CommandPlan = (stored) => {
    const broken = brokenFence(this.#fences, stored);
    const steps: Step[] = broken === null ? [] : [broken];
    this.#steps = steps;
    this.#ends = [];
    if (broken !== null) return steps;
    const clock = stoppedClock(this.#clock);
    // A record must find the entries of the records before it.
    const own = this.#hasSeveralModules ? new Map<string, TransactionOperation>() : null;
    const get = own === null ? stored : overlaid(stored, own);
    for (const part of this.parts as readonly PlannedPart[]) {
      if (part.type !== 'module') this.#addKey(part, clock);
      else {
        try {
          for (const write of part.writes(get, clock)) {
            steps.push(write);
            own?.set(nameOf(write.key), write);
          }
        } catch (error) {
          if (!isThemisError(error)) throw error;
          steps.push({ type: 'refuse', key: part.key, error });
        }
      }
      this.#ends.push(steps.length);
    }
    return steps;
  };

  /** The steps of one part. */
  stepsAt(at: number): readonly Step[] {
    return this.#steps.slice(this.#ends[at - 1] ?? 0, this.#ends[at]);
  }

  /** Throws the refusal. */
  readonly result = (outcome: CommandOutcome): CommitResult => {
    assert(outcome.kind !== 'stale', 'the store corrects the assumptions of a plan');
    let next = 0;
    const sums = this.parts.map(({ type }) => {
      return type === 'increment' ? outcome.sums[next++] : undefined;
    });
    if (outcome.kind === 'refused') throw this.#refusal(outcome, sums);
    return { sums };
  };

  #addKey(part: CommitKeyPart, clock: WallClock): void {
    const steps = this.#steps;
    const { type, key, value, version } = part;
    const earlier = this.#earlier?.[this.#ends.length];
    if (version !== null && earlier === undefined) steps.push({ type: 'check', key, version });
    else if (version !== null && (earlier?.type === 'del') !== (version === 0)) {
      steps.push({ type: 'refuse', key });
    }
    if (type === 'increment') steps.push(additionOf(part, part.by, clock, part.min, part.max));
    else if (type === 'del') steps.push({ type, key });
    else if (value !== undefined) {
      steps.push({ type: 'put', key, value, expiresMs: expiryOf(part, clock) });
    }
  }

  #refusal(outcome: RefusedCommand, sums: (number | undefined)[]): unknown {
    const step = must(this.#steps[outcome.at], 'the step was sent');
    const at = this.#ends.findIndex((end) => outcome.at < end);
    const refused = (reason: CommitRefusal, why: string, cause?: ThemisError): ThemisError => {
      const message = `Operation ${at} refuses the commit, so nothing was written. ${why}`;
      return new ThemisError('THEMIS_COMMIT_REFUSED', message, cause, {
        ...cause?.hints,
        at,
        reason,
        sums,
      });
    };
    const named = `The key ${quotedKey(step.key)}`;
    if (step.type === 'add') {
      if (outcome.reason === 'not-integer' || outcome.reason === 'overflow') {
        return incrementRefused(step, outcome.reason);
      }
      return refused('limit', `${named} would leave the range from ${step.min} to ${step.max}.`);
    }
    const error = step.type === 'refuse' ? step.error : undefined;
    const part: PlannedPart | undefined = this.parts[at];
    if (error === undefined) {
      const mustExist = part?.type === 'check' && part.version === someVersion;
      if (mustExist) return refused('absent', `${named} has no value.`);
      const isChanged = step.type === 'check' && step.version > 0;
      if (isChanged) return refused('changed', `${named} has changed; read it again.`);
      return refused('exists', `${named} has a value.`);
    }
    if (isThemisError(error, 'THEMIS_UNIQUE_CONFLICT'))
      return refused('unique', error.message, error);
    if (!isThemisError(error, 'THEMIS_VERSION_CONFLICT')) return error;
    const reason = part?.type === 'module' && part.hasVersion ? 'changed' : 'exists';
    return refused(reason, error.message, error);
  }
}

function isOfModule({ type }: PlannedPart): boolean {
  return type === 'module';
}

function overlaid(stored: PlanGet, own: ReadonlyMap<string, TransactionOperation>): PlanGet {
  return (key, usual) => {
    const write = own.get(nameOf(key));
    if (write === undefined) return stored(key, usual);
    return write.type === 'put' ? bufferOf(write.value) : undefined;
  };
}
