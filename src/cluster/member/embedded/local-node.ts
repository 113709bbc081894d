/** One node of an embedded cluster. It runs the code of `themis node`, and tracks its start. */

import { type ConsensusTiming, consensusTiming } from '../../../protocols/consensus/index.ts';
import { assert, Deferred } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ErasureAnswer, ErasureRequest, NodeReport } from '../../../store/contract/index.ts';
import { type ClusterNode, NodeEngine, type NodeEngineDeps } from '../../replica/index.ts';
import { notServing } from '../directory/node-context.ts';
import type { NodeEnvironment, NodeOwner } from '../node-links.ts';
import type { NodeProcess } from '../start/node-process.ts';
import { startNodeOn } from '../start/start-node-on.ts';
import { nodeFolder, nodeName } from '../stopped/cluster-folder.ts';
import type { NodeReserves } from './node-reserves.ts';

export type StartStage =
  | { readonly kind: 'opening' }
  /** Its log is open, and it waits until it is admitted. */
  | { readonly kind: 'opened' }
  | { readonly kind: 'rejoining' }
  | { readonly kind: 'started' }
  /** `error`: null when it was asked to stop. */
  | { readonly kind: 'stopped'; readonly error: unknown };

export interface LocalNodeDeps {
  readonly location: string;
  readonly nodes: number;
  readonly environment: Omit<NodeEnvironment, 'owner'>;
  /** Parts of the engine that the nodes of one process have in common. */
  readonly shared: Pick<NodeEngineDeps, 'others' | 'telemetry'>;
  /** The node stores and announces its start only after this resolves. */
  readonly admitted: Promise<void>;
  readonly reserves: Pick<NodeReserves, 'inTurn'>;
  readonly changed: () => void;
  readonly committed: NodeOwner['committed'];
}

/** Short timeouts suffice, since the nodes of one process answer within a tick or two. */
const timing: ConsensusTiming = {
  ...consensusTiming,
  electionMinMs: 5,
  electionMaxMs: 60,
  // A node that opens after the others waits one heartbeat, to find their leader before it runs.
  firstElectionMs: limits.heartbeatMs,
  isOneProcess: true,
};

/** Invariants: it is started once, and sends no consensus message before it is admitted. */
export class LocalNode implements NodeOwner {
  readonly number: number;
  stage: StartStage = { kind: 'opening' };
  /** Null until its log is open. */
  storage: ClusterNode | null = null;
  /** Why the node discarded its data, or null. */
  lostBecause: string | null = null;
  readonly #deps: LocalNodeDeps;
  readonly #stopping = new Deferred<void>();
  #running: NodeProcess | null = null;

  constructor(number: number, deps: LocalNodeDeps) {
    this.number = number;
    this.#deps = deps;
  }

  /** Resolves when the node listens, or has stopped. `prepare` writes its folder first. */
  async start(prepare: () => Promise<void>): Promise<void> {
    assert(this.#running === null && this.stage.kind === 'opening', 'a node is started once');
    const { location, nodes, environment } = this.#deps;
    const listen = nodeName(this.number);
    const all = Array.from({ length: nodes }, (_, at) => nodeName(at + 1));
    const directory = nodeFolder(location, this.number);
    const options = { directory, listen, peers: all, certificates: null };
    try {
      await prepare();
      this.#running = await startNodeOn(options, { ...environment, owner: this });
      void this.#running.whenStopped().then((error) => this.#reach({ kind: 'stopped', error }));
    } catch (error) {
      this.#reach({ kind: 'stopped', error });
    }
  }

  async openEngine(deps: NodeEngineDeps): Promise<NodeEngine> {
    const { reserves, shared } = this.#deps;
    const own = { ...deps, ...shared, timing, reserveBytes: limits.replicaReserveBytes };
    const engine = await reserves.inTurn(() => NodeEngine.open(own));
    this.storage = engine.node;
    this.#reach({ kind: 'opened' });
    await Promise.race([this.#deps.admitted, this.#stopping.promise]);
    // The file `ends` is valid for one start, and a damaged log still needs it: renew it.
    if (!engine.node.areEndsKnown) engine.node.writeLogEnds();
    return engine;
  }

  committed(group: number): number | null {
    return this.#deps.committed(group);
  }

  report(): NodeReport | null {
    return this.#running?.observer.report() ?? null;
  }

  /** Null unless the node runs. */
  get comparisons(): NodeProcess['comparisons'] | null {
    return this.stage.kind === 'started' ? (this.#running?.comparisons ?? null) : null;
  }

  /** Rejects with THEMIS_UNAVAILABLE unless the node serves. */
  async erase(request: ErasureRequest): Promise<ErasureAnswer> {
    if (this.#running === null) throw notServing('it has not started');
    return this.#running.erasure.answer(request);
  }

  rejoins(why: string): void {
    this.lostBecause ??= why;
    this.#reach({ kind: 'rejoining' });
  }

  started(): void {
    this.#reach({ kind: 'started' });
  }

  /** Stops it as a crash would. Rejects when its files do not close. */
  async stop(): Promise<void> {
    const running = this.#running;
    const hasEnded = running?.phase === 'stopped';
    const stopped = running?.stop();
    this.#stopping.resolve();
    await stopped;
    const failure = await running?.whenStopped();
    if (!hasEnded && failure instanceof Error) throw failure;
  }

  #reach(stage: StartStage): void {
    this.stage = stage;
    this.#deps.changed();
  }
}
