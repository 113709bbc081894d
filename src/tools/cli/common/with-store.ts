/** Opens the store that a command names, runs something on it, and always closes it again. */
import { once } from 'node:events';
import type { Themis } from '../../../api/database/index.ts';
import { Deadline } from '../../../network/resilience/index.ts';
import {
  codeOf,
  isThemisError,
  messageOf,
  ThemisError,
  usageError,
} from '../../../runtime/base/index.ts';
import { archiveOptionNames, limits } from '../../../runtime/config/index.ts';
import { type FileSystem, unlessRefused, withHandle } from '../../../runtime/io/index.ts';
import { certificatesOf } from './certificates-of.ts';
import { absolute, type CliContext } from './command.ts';
import { engineFlags, engineOptions } from './engine-flags.ts';
import { flagName } from './flag.ts';
import { dirFlag } from './global-flags.ts';

/** Keys and values of the command line are bytes. */
export const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

/** The folder given by `--dir`, absolute. Throws THEMIS_USAGE when none was given. */
export function storeFolder(context: CliContext): string {
  return absolute(context, context.settings.requiredText(dirFlag));
}

/**
 * `createIfMissing` is for commands that store something: for others a mistyped folder must not
 * become a new, empty store. `isReading` opens a folder with `readOnly`; with `mayRepair` only if
 * it would be migrated otherwise.
 */
export async function openNamedStore(
  context: CliContext,
  { createIfMissing = false, isReading = false, mayRepair = false, restoring = false } = {},
): Promise<Themis> {
  const endpoints = endpointsOf(context);
  if (endpoints !== null) return connected(context, endpoints, restoring);
  const folder = storeFolder(context);
  const { fileSystem } = context.environment;
  const kind = kindOfFolder(fileSystem, folder);
  if (kind === null && !createIfMissing) throw noStore(folder, 'does not exist');
  if (kind !== null && kind !== 'directory') throw noStore(folder, 'is no folder');
  const readOnly = isReading && (!mayRepair || (await wouldMigrate(fileSystem, folder)));
  const flags = { createIfMissing, readOnly, isReading };
  return openOrAttach(context, folder, flags).catch((error: unknown) => {
    const isInvalid = isThemisError(error, 'THEMIS_FOLDER_INVALID') && !createIfMissing;
    // The engine's message names an option that the command line does not have.
    throw isInvalid && isEmpty(fileSystem, folder) ? noStore(folder, 'is empty') : error;
  });
}

export function withStore<T>(
  context: CliContext,
  work: (store: Themis) => Promise<T>,
  access: Parameters<typeof openNamedStore>[1] = {},
): Promise<T> {
  return withHandle(openNamedStore(context, access), (store) => {
    // Opening may have waited for seconds.
    if (!access.isReading) throwIfAborted(context.signal);
    return work(store);
  }).finally(() => context.terminal.endSpooling());
}

/** Whether a command that stores something would create the store. */
export function lacksStore(context: CliContext): boolean {
  if (endpointsOf(context) !== null) return false;
  const { fileSystem } = context.environment;
  const folder = storeFolder(context);
  const kind = kindOfFolder(fileSystem, folder);
  return kind === null || (kind === 'directory' && isEmpty(fileSystem, folder));
}

/** Opens or creates the store at the first call of `open`, and closes it after `work`. */
export async function withStoreOnDemand(
  context: CliContext,
  work: (open: () => Promise<Themis>) => Promise<void>,
): Promise<void> {
  let opening: Promise<Themis> | undefined;
  let closed: Promise<unknown> | undefined;
  const open = () => {
    opening ??= new Promise((resolve, reject) => {
      const keepOpen = (store: Themis) => {
        resolve(store);
        return Promise.allSettled([working]);
      };
      closed = withStore(context, keepOpen, { createIfMissing: true });
      closed.catch(reject);
    });
    return opening;
  };
  const working: Promise<void> = work(open);
  await working.finally(() => closed);
}

/** For commands that change nothing, unless `--recovery` asks them to. */
export function readStore<T>(context: CliContext, use: (store: Themis) => Promise<T>): Promise<T> {
  const { recovery = 'refuse' } = engineOptions(context.settings);
  return withStore(context, use, { isReading: true, mayRepair: recovery !== 'refuse' });
}

/** An owner that closes the store so often during one command is not waited for. */
const ownerClosesMax = 20;

/**
 * `readStore` for a command that prints nothing before `query` has resolved. If the process that
 * has the store open closes it meanwhile, `query` runs again on the folder or its next owner.
 */
export async function queryStore<T>(
  context: CliContext,
  query: (store: Themis) => Promise<T>,
): Promise<T> {
  for (let closes = 1; ; closes++) {
    try {
      return await readStore(context, query);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_CLOSED') || closes === ownerClosesMax) throw error;
      throwIfAborted(context.signal);
    }
  }
}

/** Loaded on demand, like the engine. */
async function wouldMigrate(fileSystem: FileSystem, folder: string): Promise<boolean> {
  const { needsMigration } = await import('../../../store/core/folder/migrations.ts');
  return needsMigration(fileSystem, folder);
}

/** False for a folder that may not be listed. */
function isEmpty(fileSystem: FileSystem, folder: string): boolean {
  return unlessRefused(() => fileSystem.list(folder))?.length === 0;
}

/** Folder, file or other; null when the path leads to nothing. Throws THEMIS_FOLDER_INVALID. */
export function kindOfFolder(fileSystem: FileSystem, folder: string): string | null {
  try {
    return fileSystem.stat(folder)?.kind ?? null;
  } catch (error) {
    const message = `${folder} cannot be reached (${messageOf(error)}); check --dir and permissions`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message, error);
  }
}

/** `--endpoints`; null when a folder was meant. Throws THEMIS_USAGE for both. */
export function endpointsOf({ settings }: CliContext): string | null {
  const endpoints = settings.text('endpoints') || null;
  const [ofNodes, ofFolder] = [settings.source('endpoints'), settings.source('dir')];
  if (endpoints === null || ofFolder === null) return endpoints;
  // Flags win over the environment.
  if (ofNodes !== 'flag' && ofFolder === 'flag') return null;
  if (ofNodes === 'flag' && ofFolder !== 'flag') return endpoints;
  throw usageError('--dir and --endpoints exclude each other: a store is a folder or a cluster');
}

/** `--sublevel` as an option of a database. */
function sublevelOf({ settings }: CliContext): { sublevel?: string } {
  const sublevel = settings.text('sublevel');
  return sublevel === null ? {} : { sublevel };
}

function connected(context: CliContext, endpoints: string, restoring: boolean): Promise<Themis> {
  noteUnused(context, 'the store is a cluster');
  const certificates = certificatesOf(context);
  const security = certificates === null ? { insecure: true } : { certificates };
  const options = { ...security, ...sublevelOf(context) };
  return context.environment.connectStore(
    endpoints,
    restoring ? { ...options, restoring } : options,
  );
}

/** The system's codes for a read-only disk, and for a folder without permission to write. */
const unwritable: ReadonlySet<string | undefined> = new Set(['EROFS', 'EACCES', 'EPERM']);

interface FolderUse {
  readonly createIfMissing: boolean;
  readonly readOnly: boolean;
  readonly isReading: boolean;
}

/** Concurrent commands wait for the folder's lock; if an application has it, they attach to it. */
async function openOrAttach(
  context: CliContext,
  folder: string,
  flags: FolderUse,
): Promise<Themis> {
  const { clock } = context.environment;
  let deadline = new Deadline(clock, limits.folderWaitMs);
  for (let { readOnly } = flags; ;) {
    try {
      return await opened(context, folder, { ...flags, readOnly });
    } catch (error) {
      if (!isThemisError(error, 'LEVEL_LOCKED')) throw error;
      const store = await context.environment.attachStore(folder, sublevelOf(context).sublevel);
      if (typeof store === 'object') {
        noteUnused(context, 'another process has the store open');
        return store;
      }
      // A process that opened the store with readOnly serves no calls, but admits other readers.
      if (store === 'silent' && flags.isReading) readOnly = true;
      if (store === 'ended') deadline = new Deadline(clock, limits.folderWaitMs);
      if (deadline.isPassed) throw unanswered(folder, error);
    }
  }
}

/** A folder that cannot be written can still be read. */
async function opened(
  context: CliContext,
  folder: string,
  { createIfMissing, readOnly }: FolderUse,
): Promise<Themis> {
  if (readOnly) return openedToRead(context, folder);
  const { environment, settings } = context;
  const options = { ...engineOptions(settings), ...sublevelOf(context) };
  try {
    const store = await environment.openStore(folder, { ...options, createIfMissing });
    if (settings.source('archive') === null) await noteUnshipped(context, folder);
    return store;
  } catch (error) {
    const isUnwritable = isThemisError(error) && unwritable.has(codeOf(error.cause));
    if (createIfMissing || !isUnwritable) throw error;
    return openedToRead(context, folder);
  }
}

/** The folder names its archive, but has neither the credentials nor the key. */
async function noteUnshipped({ terminal }: CliContext, folder: string): Promise<void> {
  const { ArchiveNote } = await import('../../../store/core/folder/archive-note.ts');
  const archive = new ArchiveNote(folder).read();
  if (archive === null) return;
  const when = 'at the next open of the store; to ship them now, give --archive';
  terminal.note(`note: the archive ${archive} gets the changes of this command ${when}\n`);
}

/** A reader ships nothing, though its variables or its file of settings may name an archive. */
const readerFlags = engineFlags.filter(
  ({ key }) => !archiveOptionNames.some((name) => name === key),
);

async function openedToRead(context: CliContext, folder: string): Promise<Themis> {
  const { environment, settings, terminal, signal } = context;
  const options = engineOptions(settings, readerFlags);
  const store = await environment.openStore(folder, {
    ...options,
    ...sublevelOf(context),
    createIfMissing: false,
    readOnly: true,
  });
  terminal.startSpooling({ folder, signal, timers: environment.timers });
  return store;
}

function unanswered(folder: string, { code, message }: ThemisError): ThemisError {
  const advice = 'it may be busy, or run an older Themis';
  return new ThemisError(code, `${message} No process answered for ${folder}: ${advice}.`);
}

/** Warns of ignored engine flags: only the process that opens a store sets its options. */
export function noteUnused({ settings, terminal }: CliContext, why: string): void {
  const given = engineFlags.filter(({ key }) => settings.source(key) === 'flag');
  if (given.length === 0) return;
  const names = given.map(flagName).join(', ');
  terminal.note(`note: ${why}; ${names} changes nothing\n`);
}

function noStore(folder: string, what: string): ThemisError {
  const advice = 'check --dir, or create a store with themis put';
  return new ThemisError('THEMIS_FOLDER_INVALID', `${folder} ${what}; ${advice}`);
}

/** For commands whose normal end is Ctrl-C. */
export async function untilSignal(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

/** Throws THEMIS_ABORTED after Ctrl-C. */
export function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw new ThemisError('THEMIS_ABORTED', 'interrupted');
}
