/**
 * Healing hides defects: a node that copies everything at each start ends as whole as one that has
 * never lost anything. So whatever a node mends needs a fault that explains it.
 */
import type { ComputeTasks } from '../../../src/store/core/backend/compute-tasks.ts';
import type { LogReport } from '../../../src/store/core/log/log-service.ts';

/**
 *   state   LevelDB or a thread refused something, or a record is damaged: files are as they were
 *   files   what a node had written and synced is not there any more
 *   space   the disk was full
 */
export type NodeFault = 'state' | 'files' | 'space';

export interface Repair {
  readonly needs: NodeFault | 'any';
  readonly what: string;
}

export type TaskCall = {
  readonly [T in keyof ComputeTasks]: {
    readonly task: T;
    readonly argument: ComputeTasks[T]['argument'];
    readonly result: ComputeTasks[T]['result'];
  };
}[keyof ComputeTasks];

/** A replica moved away, a state waits for the snapshot that just came, or a build was interrupted. */
const usual = /The replica moved to another node|the log starts after|it was left unfinished/;

/** The repair that a compute task made, or null. */
export function repairOfTask(call: TaskCall): Repair | null {
  let why: string | null = null;
  if (call.task === 'mark-corrupt') why = call.argument.damage?.why ?? null;
  if (call.task === 'prepare-state') why = call.result.rebuilt?.why ?? null;
  if (why === null || usual.test(why)) return null;
  return { needs: 'state', what: `${call.argument.directory} is built anew: ${why}` };
}

/** The damage that an open log reported, or null. */
export function repairOfLog({ damages, journals }: LogReport): Repair | null {
  const [damage] = damages;
  const lost = journals.find((journal) => journal.lost !== null)?.lost ?? damage?.what;
  return lost === undefined || lost === null ? null : { needs: 'files', what: `its log: ${lost}` };
}

/** Of one node. */
export class HealingOracle {
  readonly #name: string;
  readonly #fail: (error: Error) => void;
  readonly #faults = new Set<NodeFault>();
  #incarnation: number | null = null;

  constructor(name: string, fail: (error: Error) => void) {
    this.#name = name;
    this.#fail = fail;
  }

  suffered(fault: NodeFault): void {
    this.#faults.add(fault);
  }

  repaired({ needs, what }: Repair): void {
    const faults = this.#faults;
    if (needs === 'any' ? faults.size > 0 : faults.has('files') || faults.has(needs)) return;
    this.#fail(new Error(`healing: no fault explains what ${this.#name} mends: ${what}`));
  }

  /** Returns whether the incarnation is a new one. An old copy of a folder tells an earlier one. */
  lives(incarnation: number): boolean {
    const before = this.#incarnation ?? incarnation;
    this.#incarnation = Math.max(before, incarnation);
    if (incarnation <= before) return false;
    this.repaired({ needs: 'files', what: `incarnation ${before} is now ${incarnation}` });
    return true;
  }

  /** It has begun with an empty folder: what was wrong before explains nothing any more. */
  renewed(): void {
    this.#faults.delete('files');
  }

  /** Its machine is for another node now. */
  retired(): void {
    this.#faults.clear();
    this.#incarnation = null;
  }
}
