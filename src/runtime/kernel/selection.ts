/** Selects one of several kernels, and explains the choice. */
import { ThemisError } from '../base/index.ts';
import { nodeFileSystem, packageFolder } from '../io/index.ts';

/** Kernels of one kind that can run here, best first. */
export interface Candidates<K> {
  readonly kernels: readonly K[];
  /** Reasons why no better tier than the first is available. */
  readonly obstacles: readonly string[];
}

/** The kernels that pass their self-test. `failureOf` also gets the position of each. */
export function tested<K extends { readonly name: string }>(
  all: readonly K[],
  failureOf: (kernel: K, at: number) => string | null,
): Candidates<K> {
  const kernels: K[] = [];
  const obstacles: string[] = [];
  for (const [at, kernel] of all.entries()) {
    const failure = failureOf(kernel, at);
    if (failure === null) kernels.push(kernel);
    else obstacles.push(`${kernel.name} failed its self-test (${failure})`);
  }
  return { kernels, obstacles };
}

/** The obstacles of a plain CPU. */
export function lacking(
  refused: readonly { readonly name: string; readonly missing: string }[],
): string[] {
  return refused.map(({ name, missing }) => `addon/${name} needs ${missing}, which this CPU lacks`);
}

export interface LoadOptions {
  /** A .node file that must be used for the addon's tiers; nothing else is looked for. */
  readonly addonPath?: string | undefined;
  /** The name of the tier to use, or `addon` for its best one. Absent: the best of all. */
  readonly force?: string | undefined;
}

export interface Loaded<K> {
  readonly kernel: K;
  /** Which kernel is active, and why not a better one. One line, for people. */
  readonly reason: string;
  /**
   * Names of the tiers that can run here, best first. Without the addon's when a tier of
   * TypeScript is forced, since the addon is not touched then.
   */
  readonly tiers: readonly string[];
}

/** How this installation gets an addon, as the end of a sentence. */
export function howToBuild(): string {
  return nodeFileSystem().stat(`${packageFolder}/binding.gyp`) === null
    ? 'install a C++ compiler, and then this package from its git URL, which builds the addon'
    : 'install a C++ compiler, and run `node native/build.mjs`';
}

export function unavailable(message: string, cause?: unknown): ThemisError {
  const advice = `To get the addon, ${howToBuild()}; or choose another kernel.`;
  return new ThemisError('THEMIS_KERNEL_UNAVAILABLE', `${message} ${advice}`, cause);
}

function choose<K extends { readonly name: string }>(
  force: string | undefined,
  kernels: readonly K[],
): K | undefined {
  if (force === undefined) return kernels[0];
  if (force === 'addon') return kernels.find(({ name }) => name.startsWith('addon/'));
  return kernels.find(({ name }) => name === force);
}

/** The best candidate or the forced one; `what` names their kind to people. */
export function select<K extends { readonly name: string }>(
  what: string,
  candidates: Candidates<K>,
  force: string | undefined,
): Loaded<K> {
  const { kernels } = candidates;
  const kernel = choose(force, kernels);
  const tiers = kernels.map(({ name }) => name);
  const obstacles = candidates.obstacles.join('; ');
  if (kernel === undefined) {
    const why = obstacles === '' ? '' : ` (${obstacles})`;
    throw unavailable(`The ${what} ${force} cannot run here${why}; ${tiers.join(', ')} can.`);
  }
  if (force !== undefined) return { kernel, reason: `${kernel.name}, as forced`, tiers };
  const why = obstacles === '' ? 'the best tier there is' : obstacles;
  return { kernel, reason: `${kernel.name}: ${why}`, tiers };
}
