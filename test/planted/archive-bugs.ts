/** Bugs of the archive that the simulator must find in its profile `archive`. */
import type { SimulatedBug } from './find-by-seeds.ts';

function bug(name: string, file: string, find: string, replace: string): SimulatedBug {
  const edits = [{ file: `src/store/backup/archive/${file}.ts`, find, replace }];
  return { name, profile: 'archive', edits };
}

export const archiveBugs: readonly SimulatedBug[] = [
  bug(
    'a restore follows the branch that a restored store has replaced',
    'branches',
    'hasTime || !ended.has(archive.name)',
    "hasTime || archive.name === 'main'",
  ),
  bug(
    'a chain without a base counts as shipped',
    'archive-writer',
    'this.keeper.routeTo(this.#link.shipper) !== null',
    'true',
  ),
  bug(
    'a leader overwrites the record of the chain that another has begun',
    'store-checksums',
    'isStart && this.#term > 0',
    'false',
  ),
  bug(
    'an empty store opens before its archive answers',
    'archiver',
    'await isBlank(store)',
    'false',
  ),
  bug(
    'retention trusts the wall clock',
    'base-keeper',
    'ageAt(header) - ageAt(base) < retentionMs + marginMs',
    'false',
  ),
  bug('a gap is not recorded', 'timeline', 'next.hasWrites && stepMs', 'false && stepMs'),
  bug(
    'a jump of the clock between two processes passes for downtime',
    'moment',
    'const isJump = ',
    'const isJump = false && ',
  ),
  bug('a failing archive has no problem', 'archiver', 'this.#problem(lagMs)', 'null'),
];
