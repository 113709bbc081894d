/**
 * Settings of a node's last start, kept in its folder: later starts need `--dir` alone. They are a
 * configuration file that every other source overrides.
 */
import { join } from 'node:path';
import type { NodeOptions } from '../../../cluster/member/index.ts';
import { readNodeFile } from '../../../cluster/replica/index.ts';
import { invalid, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { type FileSystem, unlessRefused } from '../../../runtime/io/index.ts';
import { loadKernel } from '../../../runtime/kernel/index.ts';
import { ArchiveNote, areCopies } from '../../../store/core/index.ts';
import { readSettingsFile, type Settings, type SettingsFile } from '../common/settings.ts';
import { writeText } from '../object/target-file.ts';

/** These are mutually exclusive: setting either replaces both. */
const encryption = ['certs', 'insecure'];

export function settingsPath(directory: string): string {
  return join(directory, 'settings.json');
}

/** Null when the folder has none. `given` has the settings of the other sources. */
export function lastSettings(
  fileSystem: FileSystem,
  directory: string,
  given: Settings,
): SettingsFile | null {
  const path = settingsPath(directory);
  if (given.value('forgetSettings') === true || fileSystem.stat(path)?.kind !== 'file') return null;
  const values = readKept(fileSystem, path);
  const replaced = encryption.some((key) => given.value(key) !== null) ? [...encryption] : [];
  // The saved advertised address is valid only for the saved listen address.
  if ((given.value('listen') ?? values['listen']) !== values['listen']) replaced.push('advertise');
  // A new fence agent does not inherit the previous agent's settings.
  if (given.value('fenceAgent') !== null) {
    replaced.push(...Object.keys(values).filter((key) => key.startsWith('fence')));
  }
  const kept = Object.entries(values).filter(([key]) => !replaced.includes(key));
  return { path, values: Object.fromEntries(kept) };
}

function readKept(fileSystem: FileSystem, path: string): SettingsFile['values'] {
  try {
    return readSettingsFile(fileSystem, path).values;
  } catch (error) {
    const advice = 'Correct it, or start with --forget-settings and give all settings again';
    throw new ThemisError('THEMIS_CONFIG_INVALID', `${messageOf(error)}. ${advice}`, error);
  }
}

/**
 * Throws THEMIS_FOLDER_FOREIGN for a copy that would run beside its original. Its cluster would
 * take that for a change of address, and a majority of such copies would become the cluster.
 */
export function refuseCopyBeside(fileSystem: FileSystem, start: NodeOptions): void {
  const { directory } = start;
  const path = settingsPath(directory);
  if (fileSystem.stat(path)?.kind !== 'file') return;
  let last: SettingsFile['values'];
  try {
    last = readSettingsFile(fileSystem, path).values;
  } catch {
    // Only a start with --forget-settings gets here with a damaged file.
    return;
  }
  const { dir: original, advertise, listen } = last;
  if (typeof original !== 'string' || !areCopies(fileSystem, original, directory)) return;
  if ((start.advertise ?? start.listen) === (advertise ?? listen)) return;
  const own = membershipIn(fileSystem, directory);
  // A recovery keeps the folder's identity, and changes the cluster's id. A lone node has no peers.
  if (own?.clusterId !== membershipIn(fileSystem, original)?.clusterId) return;
  if (own === null || own.nodes.length < 2) return;
  const message =
    `${directory} is a copy of the node in ${original}, and would take its place in the cluster. ` +
    'To make a cluster of its own, run "themis cluster recover" on this copy alone. ' +
    'To move the node, remove or rename the original folder first.';
  throw new ThemisError('THEMIS_FOLDER_FOREIGN', message);
}

/** A rehearsal with the archive of its original would pass for the successor of the real cluster. */
export function refuseInheritedArchive(directory: string, settings: Settings): void {
  const isSaved = settings.place('archive') === settingsPath(directory);
  if (!isSaved || !new ArchiveNote(directory).isCopied()) return;
  const archive = settings.text('archive');
  throw invalid(
    `${directory} was copied or moved, and its settings name the archive ${archive}. For a ` +
      `rehearsal, give --archive ''. If it replaces its original, give --archive ${archive}.`,
  );
}

/** Saves the `moved` addresses, if the folder has saved settings with different ones. */
export function keepMove(
  fileSystem: FileSystem,
  directory: string,
  moved: Readonly<Record<string, unknown>>,
): void {
  const path = settingsPath(directory);
  if (fileSystem.stat(path)?.kind !== 'file') return;
  const { values } = readSettingsFile(fileSystem, path);
  if (['listen', 'advertise'].every((key) => values[key] === moved[key])) return;
  keepSettings(fileSystem, directory, { ...values, ...moved });
}

export function keepSettings(
  fileSystem: FileSystem,
  directory: string,
  values: Readonly<Record<string, unknown>>,
): void {
  const text = `${JSON.stringify(values, null, 2)}\n`;
  writeText(fileSystem, settingsPath(directory), text);
}

/** Null if the caller may read only the settings, or the node has lost its file. */
export function membershipIn(fileSystem: FileSystem, folder: string) {
  const { kernel } = loadKernel({ force: undefined });
  return unlessRefused(() => readNodeFile({ fileSystem, kernel }, folder));
}
