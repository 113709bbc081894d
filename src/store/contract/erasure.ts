/** The erasure of deleted and replaced values: its error, and its steps at the nodes of a cluster. */
import { type ErasureCause, type ErasureHold, ThemisError } from '../../runtime/base/index.ts';

/** A part of the store that may still have such values. */
export interface Obstacle extends ErasureHold {
  /** Sentences: what is wrong, and what to do. */
  readonly why: string;
}

/** In their order. Every node ends a step before any node begins the next one. */
export const erasureSteps = ['begin', 'states', 'archive', 'files', 'confirm'] as const;

export type ErasureStep = (typeof erasureSteps)[number];

/** A node keeps nothing between the steps: the caller returns this with each request. */
export interface ErasureStart {
  /** Changes when the node restarts, when a replica gets another state, and when slots move. */
  readonly stamp: string;
  /** By the node's monotonic clock. */
  readonly beganMs: number;
}

export type ErasureRequest =
  | { readonly step: 'begin' }
  | {
      readonly step: Exclude<ErasureStep, 'begin'>;
      readonly start: ErasureStart;
      /** The sum of all nodes' answers to the step before. */
      readonly busy: BusyValues;
    };

/** Numbers of large values whose fragments must stay, although no key may name them. */
export interface BusyValues {
  /** No key has ever named these. */
  readonly written: readonly number[];
  /** These are being read, or wait for the write that names them. */
  readonly used: readonly number[];
}

export interface ErasureAnswer {
  readonly start: ErasureStart;
  readonly obstacles: readonly Obstacle[];
  readonly busy: BusyValues;
  /** The nodes of the cluster. Null unless this node leads the metadata shard. */
  readonly members: readonly number[] | null;
}

/** After these causes a replica may need the logs and files that the next steps would delete. */
const stoppingCauses: readonly ErasureCause[] = ['node', 'replica', 'damage', 'split'];

export function stopsErasure({ cause }: Obstacle): boolean {
  return stoppingCauses.includes(cause);
}

const listedMax = 8;

/** Throws THEMIS_ERASURE_INCOMPLETE unless the list is empty. */
export function requireErased(obstacles: readonly Obstacle[]): void {
  if (obstacles.length === 0) return;
  const lines = [...new Set(obstacles.map(lineOf))];
  const more = lines.length > listedMax ? [`There are ${lines.length - listedMax} more.`] : [];
  const message = [
    'Files of the store may still have deleted keys or old values.',
    ...lines.slice(0, listedMax),
    ...more,
    'Then drop the history again.',
  ].join(' ');
  const holds = obstacles.map(({ why: _, ...hold }) => [JSON.stringify(hold), hold] as const);
  const heldBy = [...new Map(holds).values()];
  throw new ThemisError('THEMIS_ERASURE_INCOMPLETE', message, undefined, { heldBy });
}

function lineOf({ node, shard, why }: Obstacle): string {
  if (node === undefined) return why;
  return `Node ${node}${shard === undefined ? '' : `, shard ${shard}`}: ${why}`;
}

/** Throws THEMIS_MESSAGE_INVALID. */
export function checkedErasureRequest(sent: unknown): ErasureRequest {
  const { step, start, busy } = Object(sent);
  if (step === 'begin') return { step };
  const areNumbers = (list: unknown) => Array.isArray(list) && list.every(Number.isSafeInteger);
  const hasStart = typeof start?.stamp === 'string' && Number.isFinite(start.beganMs);
  const hasBusy = areNumbers(busy?.written) && areNumbers(busy?.used);
  if (erasureSteps.includes(step) && hasStart && hasBusy) return { step, start, busy };
  throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The request is no step of an erasure.');
}
