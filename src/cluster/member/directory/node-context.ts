/** A running node, as its own parts see it. `NodeProcess` implements it and owns all parts. */

import type { Introduction } from '../../../protocols/metadata/index.ts';
import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import type { EventFile } from '../../../runtime/events/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import type { NodeOptions, NodePhase } from '../node.ts';
import type { NodeData, NodeEnvironment } from '../node-links.ts';
import type { Gossip } from './gossip.ts';
import type { MembershipRecord } from './membership-record.ts';

export interface NodeContext {
  readonly environment: NodeEnvironment;
  readonly options: NodeOptions;
  readonly zone: string;
  /** This node's copy of the directory, and its own name. */
  readonly record: MembershipRecord;
  readonly gossip: Gossip;
  readonly comparisons: { readonly findings: readonly string[] };
  readonly gate: { readonly whyClosed: string | null };
  /** Null for an embedded node, whose events are in memory only. */
  readonly eventFile: EventFile | null;
  readonly address: string;
  readonly phase: NodePhase;
  /** Why the node does not serve, as a clause. */
  readonly waitsFor: string;
  /** See NodeRounds. */
  readonly isCalm: boolean;
  /** The node's log and replicas; null until the handshake has ended, and after the stop. */
  readonly engine: NodeEngine | null;
  /** The engine once its replicas take part in consensus; otherwise null. */
  readonly startedEngine: NodeEngine | null;
  /** The engine while the phase is `ready`; otherwise null. */
  readonly readyEngine: NodeEngine | null;
  /** The latest introduction of every reachable node, this node's first. */
  introductions(): readonly Introduction[];
  /** The store of the whole cluster. Throws THEMIS_UNAVAILABLE while the node starts. */
  store(): NodeData;
  /** Stops the node because of an error that no retry can fix. */
  fail(error: unknown): void;
}

export function notServing(why: string): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', `This node does not serve: ${why}.`);
}

/** Background work that a node repeats. Invariant: at most one run is under way. */
export class Duty {
  readonly #node: Pick<NodeContext, 'fail' | 'environment'>;
  readonly #name: string;
  #isRunning = false;

  constructor(node: Pick<NodeContext, 'fail' | 'environment'>, name: string) {
    this.#node = node;
    this.#name = name;
  }

  /**
   * Does nothing while a run is under way. A ThemisError, such as a lost leadership, is left to the
   * next run. Any other error stops the node.
   */
  run(work: () => Promise<void>): void {
    if (!this.#isRunning) void this.#run(work);
  }

  async #run(work: () => Promise<void>): Promise<void> {
    this.#isRunning = true;
    try {
      await work();
    } catch (error) {
      if (isThemisError(error)) this.#node.environment.events.workFailed(this.#name, error);
      else this.#node.fail(error);
    } finally {
      this.#isRunning = false;
    }
  }
}
