/** The repairs of a start that follow from its reports, for a plain store and for a node. */
import type { FileRepair } from '../../../runtime/base/index.ts';
import type { Damage } from '../../../storage/wal/index.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import type { PreparedState } from './state-prepare.ts';

/** `hasWrites`: the log proves that the state once existed. */
export function stateRepairs(
  directory: string,
  { rebuilt, damage, wasMissing }: Pick<PreparedState, 'rebuilt' | 'damage' | 'wasMissing'>,
  hasWrites: boolean,
): FileRepair[] {
  if (rebuilt === null && !(wasMissing && hasWrites)) return [];
  const { from, why } = rebuilt ?? { from: 'the log', why: 'its folder was missing' };
  // A crash leaves a state unfinished, or older than the start of its log.
  const kind = damage || wasMissing ? 'state' : 'crash';
  return [{ kind, path: stateDirectory(directory), what: `it was rebuilt from ${from}: ${why}` }];
}

/** For damaged records that a start goes on without. `remedy` is a clause. */
export function logRepair({ file, offset, what }: Damage, remedy: string): FileRepair {
  return {
    kind: 'log',
    path: file,
    what: `it is damaged at offset ${offset} (${what}); ${remedy}`,
  };
}
