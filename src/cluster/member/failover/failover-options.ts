/** A node's options for failover, checked once. */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';

export interface FailoverOptions {
  /** The node joins without replicas, and takes those of the first node that is lost. */
  readonly spare?: boolean | undefined;
  /** The replicas of a node that is silent for this long are rebuilt elsewhere. Default 900. */
  readonly lostAfterSeconds?: number | undefined;
  /** A ClusterLabs fence agent that powers silent nodes off: its path, or its name on the PATH. */
  readonly fenceAgent?: string | undefined;
  /** File with the agent's options (docs/FAILOVER.md). Default: `plug={host}`. */
  readonly fenceOptions?: string | undefined;
  /** Silence after which the agent is called. Default 30. */
  readonly fenceAfterSeconds?: number | undefined;
  /** An agent that takes longer is killed, and has failed. Default 60. */
  readonly fenceTimeoutSeconds?: number | undefined;
  /** The agent is only asked for the status, and an event says what would be done. */
  readonly fenceDryRun?: boolean | undefined;
}

type OptionRule = 'boolean' | 'string' | readonly [min: number, max: number];

const silence = [limits.silenceSecondsMin, limits.silenceSecondsMax] as const;
const rules: Readonly<Record<keyof FailoverOptions, OptionRule>> = {
  spare: 'boolean',
  lostAfterSeconds: silence,
  fenceAgent: 'string',
  fenceOptions: 'string',
  fenceAfterSeconds: silence,
  fenceTimeoutSeconds: [1, limits.fenceTimeoutSecondsMax],
  fenceDryRun: 'boolean',
};

export const failoverOptionNames = Object.keys(rules) as readonly (keyof FailoverOptions)[];

/** Throws THEMIS_CONFIG_INVALID. */
export function checkFailoverOptions(options: FailoverOptions): void {
  for (const name of failoverOptionNames) {
    const [value, rule] = [options[name], rules[name]];
    if (value === undefined) continue;
    if (typeof rule === 'string') {
      if (typeof value !== rule || value === '') throw invalid(`${name} must be a ${rule}.`);
    } else if (typeof value !== 'number' || !(value >= rule[0] && value <= rule[1])) {
      throw invalid(`${name} must be a number from ${rule[0]} to ${rule[1]}.`);
    }
    if (name.startsWith('fence') && value !== false && options.fenceAgent === undefined) {
      throw invalid(`${name} needs fenceAgent (--fence-agent).`);
    }
  }
  const { fenceAfterSeconds: after = limits.fenceAfterSeconds, lostAfterSeconds } = options;
  const lost = lostAfterSeconds ?? limits.nodeLostMs / 1000;
  if (options.fenceAgent !== undefined && after >= lost) {
    const why = 'a lost node is not powered off';
    throw invalid(`fenceAfterSeconds (${after}) must be below lostAfterSeconds (${lost}): ${why}.`);
  }
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}
