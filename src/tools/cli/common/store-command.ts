/** Commands that work on a store: a folder, with the engine's options as flags, or a cluster. */
import type { Command, RunCommand } from './command.js';
import { engineFlags } from './engine-flags.js';
import { exitCodes } from './exit-codes.js';
import { connectionFlags } from './shared-flags.js';

type Needed = Pick<Command, 'summary' | 'about' | 'examples'>;
type OptionalFields = Partial<Pick<Command, 'arguments' | 'flags' | 'exits'>>;

interface StoreCommand extends Needed, OptionalFields {
  /** It works on a folder of this machine only. */
  readonly isLocal?: boolean;
}

/** `exits`: in addition to the codes of every such command. */
export function storeCommand(
  path: string,
  load: () => Promise<RunCommand>,
  { arguments: words = [], flags = [], exits = [], isLocal = false, ...texts }: StoreCommand,
): Command {
  const { ok, failure, usage, unhealthy } = exitCodes;
  return {
    ...texts,
    path: path.split(' '),
    arguments: words,
    flags: [...flags, ...(isLocal ? [] : connectionFlags), ...engineFlags],
    exits: [ok, failure, usage, unhealthy, ...exits],
    load,
  };
}
