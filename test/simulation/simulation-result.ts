/** The options and the result of a simulation. */
import type { EngineSwarm } from './engine/engine-swarm.ts';
import type { NodesSwarm } from './nodes/nodes-swarm.ts';
import type { Profile, Swarm } from './swarm.ts';
import type { ValuesSwarm } from './values/values-swarm.ts';

export interface SimulationOptions {
  readonly seed: number;
  readonly profile: Profile;
  readonly say?: (line: string) => void;
  /** Numbers of the faults that happen. Default: all. */
  readonly faults?: readonly number[];
}

export interface SimulationResult {
  readonly seed: number;
  /** The parameters that the seed chose. */
  readonly swarm: Swarm | EngineSwarm | NodesSwarm | ValuesSwarm;
  readonly events: number;
  readonly operations: number;
  readonly hash: string;
  /** Faults that were due, numbered from 0. */
  readonly faults: number;
  /** Null when nothing was broken. */
  readonly failure: string | null;
}
