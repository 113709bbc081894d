/**
 * Seeds that found a defect, to be run for ever. A change of what seeds decide makes another run of
 * them; they stay as more seeds, and the defect has a directed test beside.
 */
import type { Profile } from './swarm.ts';

export interface CorpusSeed {
  readonly seed: number;
  readonly profile: Profile;
  readonly found: string;
}

export const corpus: readonly CorpusSeed[] = [
  { seed: 5, profile: 'swarm', found: 'a leader spins while a member waits for a snapshot' },
  { seed: 37, profile: 'swarm', found: 'a node spins while its log stalls' },
  {
    seed: 72,
    profile: 'swarm',
    found: 'a member that was probed or not heard never hears of a commit',
  },
  {
    seed: 184,
    profile: 'swarm',
    found: 'a state that is ahead of its log takes no snapshot, and the log never goes on',
  },
  {
    seed: 208,
    profile: 'swarm',
    found: 'entries are let go before the driver was told that they are committed',
  },
  { seed: 786, profile: 'swarm', found: 'a node spins for the time of a rounding error' },
  {
    seed: 11_251,
    profile: 'swarm',
    found: 'a leader of a new incarnation never hears that its snapshot arrives',
  },
  { seed: 7_406, profile: 'swarm', found: 'a member that started again never hears of a commit' },
  {
    seed: 13_234,
    profile: 'swarm',
    found: 'nobody hears that a log failed while its disk was full',
  },
  { seed: 14_954, profile: 'swarm', found: 'a disk of the simulator was full again after a crash' },
  { seed: 8, profile: 'power', found: 'a node of the simulator went on without its lost journal' },
  { seed: 38, profile: 'nodes', found: 'a batch is refused when a split parts it while it waits' },
  { seed: 181, profile: 'nodes', found: 'followers take a new incarnation for their leader' },
  { seed: 1_053, profile: 'nodes', found: 'a write waits for a slot map that nobody reads' },
];
