/** A node that does what the test says; stands for the process that the command line runs. */

import type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  RunningNode,
} from '../../../../src/cluster/member/index.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';

export class PlayedNode implements RunningNode {
  readonly address = '127.0.0.1:7101';
  phase: NodePhase = 'starting';
  options: NodeOptions | null = null;
  /** Calls of the command line, in their order. */
  readonly calls: string[] = [];
  /** How often the command line asked how the node is. */
  looks = 0;
  /** What `drain` waits for. */
  drained: Promise<void> = Promise.resolve();
  #becameReady = (): void => undefined;
  #hasStopped: (error: NodeFailure | null) => void = () => undefined;
  readonly #ready = new Promise<void>((resolve) => {
    this.#becameReady = resolve;
  });
  readonly #stopped = new Promise<NodeFailure | null>((resolve) => {
    this.#hasStopped = resolve;
  });

  readonly start = async (options: NodeOptions): Promise<RunningNode> => {
    this.options = options;
    return this;
  };

  becomeReady(): void {
    this.phase = 'ready';
    this.#becameReady();
  }

  fail(error: NodeFailure): void {
    this.phase = 'stopped';
    this.#hasStopped(error);
  }

  whenReady(): Promise<void> {
    return this.#ready;
  }

  whenStopped(): Promise<NodeFailure | null> {
    return this.#stopped;
  }

  checks(): readonly NodeCheck[] {
    this.looks++;
    const isWell = this.phase === 'ready';
    return [{ name: 'serving', isWell, why: isWell ? '' : `it is ${this.phase}` }];
  }

  health(): never {
    throw new TypeError('not played');
  }

  status(): never {
    throw new TypeError('not played');
  }

  async slo(): Promise<never> {
    throw new ThemisError('THEMIS_UNAVAILABLE', 'A played node measures nothing.');
  }

  async metrics(): Promise<string> {
    return '';
  }

  async drain(): Promise<void> {
    this.calls.push('drain');
    this.phase = 'draining';
    await this.drained;
  }

  async stop(): Promise<void> {
    this.calls.push('stop');
    this.phase = 'stopped';
    this.#hasStopped(null);
  }
}
