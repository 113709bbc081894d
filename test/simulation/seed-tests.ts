/** Tests that run seeds of a profile. One that fails prints the command that repeats it. */
import * as assert from 'uvu/assert';
import type { Register } from '../contract/register.ts';
import { atTask, simulate } from './simulation.ts';
import type { SimulationResult } from './simulation-result.ts';
import type { Profile } from './swarm.ts';

export interface SeedTests {
  readonly profile: Profile;
  readonly from?: number;
  readonly seeds: number;
  /** Seeds of one test. */
  readonly batch?: number;
  /** One in so many runs again: the same seed is the same run. */
  readonly twiceEvery: number;
}

export async function mustPass(seed: number, profile: Profile): Promise<SimulationResult> {
  const result = await atTask(() => simulate({ seed, profile }));
  const repeat = `npm run simulate -- --seed ${seed} --profile ${profile} --trace`;
  assert.is(
    result.failure,
    null,
    `seed ${seed} failed: ${result.failure}\nTo repeat it: ${repeat}`,
  );
  return result;
}

export function testSeeds(test: Register, what: string, tests: SeedTests): void {
  const { profile, from: first = 1, seeds, batch = seeds, twiceEvery } = tests;
  for (let from = first; from < first + seeds; from += batch) {
    test(`seeds from ${from}: ${what}`, async () => {
      for (let seed = from; seed < from + batch; seed++) {
        const { events, operations, hash } = await mustPass(seed, profile);
        const isUsed = profile === 'values' ? operations > 0 : events > 100;
        assert.ok(isUsed, `seed ${seed} does something`);
        if (seed % twiceEvery !== 0) continue;
        assert.is((await mustPass(seed, profile)).hash, hash, `seed ${seed} is the same run twice`);
      }
    });
  }
}
