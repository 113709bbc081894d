/** Makes a `Command` from the fields in which it differs from most others. */
import type { CliAction, CliCommand } from './command.ts';
import { engineFlags } from './engine-flags.ts';
import { exitCodes } from './exit-codes.ts';
import { connectionFlags, sublevelFlag } from './shared-flags.ts';

/** `exits` are in addition to the codes of every such command. */
export type Declared = Pick<CliCommand, 'summary' | 'about' | 'examples'> &
  Partial<Omit<CliCommand, 'path' | 'load'>>;

export function command(
  path: string,
  load: () => Promise<CliAction>,
  { exits = [], ...declared }: Declared,
): CliCommand {
  const { ok, failure, usage } = exitCodes;
  const usual = { path: path.split(' '), arguments: [], flags: [], load };
  return { ...usual, ...declared, exits: [ok, failure, usage, ...exits] };
}

/**
 * A command that works on a store: a folder, with the engine's options as flags, or a cluster.
 * `isLocal`: on a folder of this machine only.
 */
export function storeCommand(
  path: string,
  load: () => Promise<CliAction>,
  { flags = [], exits = [], isLocal = false, ...rest }: Declared & { readonly isLocal?: boolean },
): CliCommand {
  return command(path, load, {
    ...rest,
    flags: [...flags, ...(isLocal ? [] : connectionFlags), ...engineFlags],
    exits: [exitCodes.unhealthy, ...exits],
  });
}

/** A command on the data of one application, which may keep them in a sublevel. */
export function dataCommand(
  path: string,
  load: () => Promise<CliAction>,
  { flags = [], ...rest }: Declared,
): CliCommand {
  return storeCommand(path, load, { ...rest, flags: [...flags, sublevelFlag] });
}
