/**
 * Plants bugs of consensus and of the engine around it, and counts the seeds that the simulator
 * needs to find them.
 */
import type { Profile } from '../simulation/swarm.ts';
import { type Edit, Plantation } from './run-planted.ts';

/** The search ends here, or at the time limit of run-planted.ts. Most bugs need a few seeds. */
const seedsMax = 5_000;

/** The search begins with the seeds of the profile's test file. */
function firstSeedOf({ profile }: SimulatedBug): number {
  return profile === 'nodes' ? 1_001 : 1;
}

export interface SimulatedBug {
  readonly name: string;
  /** Of the simulator that must find it. */
  readonly profile: Profile;
  readonly edits: readonly Edit[];
}

export interface Finding {
  readonly bug: SimulatedBug;
  /** The first seed that failed; null if none did. */
  readonly seed: number | null;
  /** The failing seed's message, or why nothing could be run. */
  readonly oracle: string;
  readonly seconds: number;
}

const script = 'test/simulation/main.ts';

/**
 * Plants one bug after the other in each worker; `found` hears of each. In the order of the bugs.
 */
export async function findAll(
  bugs: readonly SimulatedBug[],
  concurrency: number,
  found: (finding: Finding) => void,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const queue = [...bugs.entries()];
  const worker = async (): Promise<void> => {
    const plantation = new Plantation();
    try {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        const [at, bug] = next;
        const finding = await findBySeeds(plantation, bug);
        findings[at] = finding;
        found(finding);
      }
    } finally {
      plantation.remove();
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrency, bugs.length) }, worker));
  return findings;
}

async function findBySeeds(plantation: Plantation, bug: SimulatedBug): Promise<Finding> {
  const began = performance.now();
  const budget = [
    ...['--from', String(firstSeedOf(bug)), '--seeds', String(seedsMax)],
    ...['--profile', bug.profile, '--no-shrink'],
  ];
  const run = await plantation.runWith(bug.edits, script, budget);
  const seconds = (performance.now() - began) / 1000;
  if (typeof run === 'string') return { bug, seed: null, oracle: run, seconds };
  const failure = /^seed (\d+) failed: (.*)$/m.exec(run.output);
  if (failure !== null)
    return { bug, seed: Number(failure[1]), oracle: oracleIn(failure[2] ?? ''), seconds };
  const oracle = run.failed ? run.output.slice(-1500) : 'nothing';
  return { bug, seed: null, oracle, seconds };
}

/** The name of the oracle: what stands before the first colon of its sentence. */
function oracleIn(sentence: string): string {
  return sentence.replace(/^(Error|ThemisError): /, '').split(':')[0] ?? sentence;
}

/** The seeds that each bug needed, and the oracle that found it. */
export function tableOf(findings: readonly Finding[]): string {
  const rows = findings.map(({ bug, seed, oracle }) => {
    const needed = seed === null ? 'survived' : seed - firstSeedOf(bug) + 1;
    return `| ${bug.name} | ${needed} | ${oracle.split('\n')[0]} |`;
  });
  return ['| bug | seeds needed | oracle |', '| --- | ---: | --- |', ...rows].join('\n');
}
