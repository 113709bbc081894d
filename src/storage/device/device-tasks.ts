/**
 * The tasks of device threads, by name. Arguments and results are plain data; a thread keeps only
 * open files. Dependencies are injected: Node's file system in a thread, an in-memory one inline.
 */
import { type FileRepair, ThemisError } from '../../runtime/base/index.ts';
import {
  type FileSystem,
  type FolderMark,
  hasMark,
  makeSyncedFolder,
  SystemError,
  unlessRefused,
} from '../../runtime/io/index.ts';
import { type Kernel, loadFileSystem, loadKernel } from '../../runtime/kernel/index.ts';
import { type Outcome, outcomeOf } from '../../runtime/pool/index.ts';
import { type DeviceIdentity, writeIdentity } from './device-identity.ts';
import { type DeviceTable, writeTable } from './device-table.ts';
import type { ListedFragment } from './fragment-list.ts';
import { type DeviceRoom, FreeSpace } from './free-space.ts';
import { OpenVolumes } from './open-volumes.ts';
import { type OwnerRecord, ownerName, writeOwner } from './owner-record.ts';
import { type AskingFolder, examineOwner } from './owner-verdict.ts';
import { type FoundFolder, initializeFolder, recognizeFolder } from './recognition.ts';
import { Scratch } from './scratch.ts';
import { volumePath } from './volume.ts';
import { type DeviceLocation, type IndexContents, VolumeFiles } from './volume-files.ts';
import {
  type CopyStep,
  VolumeWriter,
  type VolumeWriterDeps,
  type WriteGroup,
} from './volume-writer.ts';

/** Common to all arguments: the device, and the kernel that the thread loads. */
interface OnDevice {
  readonly setting: DeviceLocation;
  /** Another thread served the device meanwhile, so this thread's open files may be stale. */
  readonly isMoved?: boolean;
}

interface OnVolume extends OnDevice {
  readonly volume: number;
}

export interface Append extends OnDevice {
  readonly group: WriteGroup;
  /** Appends with the same drive may share a task. */
  readonly drive?: string | undefined;
}

export interface ProbeResult {
  readonly found: FoundFolder;
  /** Null if the folder is not a device. */
  readonly room: DeviceRoom | null;
  readonly repairs: readonly FileRepair[];
}

interface WithIdentity extends OnDevice {
  readonly identity: DeviceIdentity;
}

interface WithTable extends OnDevice {
  readonly table: DeviceTable;
  /** The data folder at the open. */
  readonly folder: FolderMark;
}

type DeviceTaskTable = typeof tasks;

/** Argument and result of every task. */
export type DeviceTasks = {
  [T in keyof DeviceTaskTable]: {
    argument: Parameters<DeviceTaskTable[T]>[0];
    result: Awaited<ReturnType<DeviceTaskTable[T]>>;
  };
};

export interface DeviceMessage {
  readonly task: keyof DeviceTasks;
  readonly argument: DeviceTasks[keyof DeviceTasks]['argument'];
}

/** Runs device tasks in device threads, or inline. Errors are those of a pool's `run`. */
export interface DeviceThreads {
  /** Tasks of one device run in the order of the calls. */
  run<T extends keyof DeviceTasks>(
    task: T,
    argument: DeviceTasks[T]['argument'],
  ): Promise<DeviceTasks[T]['result']>;
}

export interface DeviceTaskDeps extends Omit<VolumeWriterDeps, 'setting'> {
  readonly space: FreeSpace;
}

/** Each throws the system's errors. */
const tasks = {
  /** Makes the folder where there is none, so that it can be locked. */
  'make-folder': ({ setting, folder }: OnDevice & { folder: FolderMark }, { fileSystem }) => {
    requireInPlace(fileSystem, folder);
    makeSyncedFolder(fileSystem, setting.path);
  },
  /** Makes an empty folder a device. */
  initialize: ({ setting, identity }: WithIdentity, { fileSystem, kernel }) => {
    refuseDevice(recognizeFolder(fileSystem, setting.path, kernel), setting.path);
    initializeFolder(fileSystem, setting.path, kernel, identity);
  },
  /** The folder's current content and free space. */
  probe: ({ setting }: OnDevice, { fileSystem, kernel, space }): ProbeResult => {
    const repairs: FileRepair[] = [];
    const found = recognizeFolder(fileSystem, setting.path, kernel, (one) => repairs.push(one));
    return { found, repairs, room: found.kind === 'device' ? space.room(setting.path) : null };
  },
  'write-identity': ({ setting, identity }: WithIdentity, { fileSystem, kernel }) =>
    writeIdentity(fileSystem, setting.path, kernel, identity),
  /** Here the setting's path is the data folder, not a device. */
  'write-table': ({ setting, table, folder }: WithTable, { fileSystem, kernel }) => {
    requireInPlace(fileSystem, folder);
    writeTable(fileSystem, setting.path, kernel, table);
  },
  'examine-owner': ({ setting, asker }: OnDevice & { asker: AskingFolder }, deps) =>
    examineOwner(deps, setting.path, asker),
  'write-owner': ({ setting, record }: OnDevice & { record: OwnerRecord }, deps) => {
    requireInPlace(deps.fileSystem, record.owned);
    writeOwner(deps, `${setting.path}/${ownerName}`, record);
  },
  'list-volumes': ({ setting }: OnDevice, deps) => {
    const listing = filesOf(setting, deps).list();
    return { ...listing, room: deps.space.room(setting.path) };
  },
  'load-volume': ({ setting, volume }: OnVolume, deps) => filesOf(setting, deps).load(volume),
  /** This and `reopen-volume` return the volume's `driveOf`. */
  'create-volume': ({ setting, volume, volumeBytes }: OnVolume & { volumeBytes: number }, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).create(volume, volumeBytes);
    return driveOf(volumePath(setting.path, volume), deps);
  },
  'reopen-volume': ({ setting, volume, volumeBytes }: OnVolume & { volumeBytes: number }, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).reopen(volume, volumeBytes);
    return driveOf(volumePath(setting.path, volume), deps);
  },
  'write-index': ({ setting, index }: OnDevice & { index: IndexContents }, deps) =>
    filesOf(setting, deps).writeIndex(index),
  append,
  'append-together': appendTogether,
  copy: ({ setting, step }: OnDevice & { step: CopyStep }, deps) =>
    new VolumeWriter({ ...deps, setting }).copy(step),
  verify: ({ setting, volume, fragment }: OnVolume & { fragment: ListedFragment }, deps) =>
    new VolumeWriter({ ...deps, setting }).isSound(volume, fragment),
  'free-volume': ({ setting, volume }: OnVolume, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).free(volume);
    return deps.space.roomAfterFree(setting.path);
  },
  /** Closes the files that the thread has open; tasks open again what they need. */
  'close-files': (_: OnDevice, { volumes }) => volumes.close(),
  /** Frees the space after `end` in a sealed volume. */
  'cut-volume': ({ setting, volume, end }: OnVolume & { end: number }, deps) => {
    filesOf(setting, deps).cut(volume, end);
    return deps.space.roomAfterFree(setting.path);
  },
  'trim-volume': ({ setting, volume, end }: OnVolume & { end: number }, deps) =>
    filesOf(setting, deps).trim(volume, end),
} satisfies Record<string, (argument: never, deps: DeviceTaskDeps) => unknown>;

/** `full`: nothing was written, because the remaining space is reserved for compaction. */
function append({ setting, group }: Append, deps: DeviceTaskDeps): 'written' | 'full' {
  if (!deps.space.takes(setting.path, bytesOf(group))) return 'full';
  new VolumeWriter({ ...deps, setting }).append(group);
  return 'written';
}

/** Appends to devices of one drive at the same time. Each append has its own outcome. */
function appendTogether(
  { setting, groups }: OnDevice & { groups: readonly (WriteGroup & { path: string })[] },
  deps: DeviceTaskDeps,
): Promise<Outcome<unknown>[]> {
  const appends = groups.map((group) => ({ setting: { ...setting, path: group.path }, group }));
  const writerOf = (one: Append) => new VolumeWriter({ ...deps, setting: one.setting });
  const bytes = groups.reduce((sum, group) => sum + bytesOf(group), 0);
  // If a device is full or gone, nothing is written here. Each append then meets its own error.
  const begun = unlessRefused(() => {
    if (!deps.space.takes(setting.path, bytes)) return null;
    return deps.fileSystem.writeTogether?.(appends.map((one) => writerOf(one).vectorOf(one.group)));
  });
  const finish = (one: Append, at: number) => {
    if (!begun) return append(one, deps);
    writerOf(one).append(one.group, begun[at]);
    return 'written';
  };
  return Promise.all(appends.map((one, at) => outcomeOf(() => finish(one, at))));
}

/** The file system of a volume; undefined if `writeTogether` would not overlap its syncs. */
function driveOf(path: string, { fileSystem, volumes }: DeviceTaskDeps): string | undefined {
  const overlaps = fileSystem.writeTogether && volumes.use(path, 'write', (one) => one.isDirect);
  return overlaps ? fileSystem.space(path).fileSystemId : undefined;
}

function bytesOf({ pieces }: WriteGroup): number {
  let bytes = 0;
  for (let at = 1; at < pieces.length; at += 2) bytes += pieces[at] as number;
  return bytes;
}

/** The folder was not a device when probed; if it is one now, two paths lead to it. */
function refuseDevice(found: FoundFolder, path: string): void {
  if (found.kind === 'missing' || found.kind === 'empty') return;
  const message = `${path} became a device meanwhile; is it there under another path?`;
  throw new ThemisError('THEMIS_DEVICE_DUPLICATE', message);
}

/** A folder that has taken the path of an open one belongs to another store. */
function requireInPlace(fileSystem: FileSystem, mark: FolderMark): void {
  if (!hasMark(fileSystem, mark.path, mark)) throw new SystemError('ENOENT', 'write', mark.path);
}

function filesOf(setting: DeviceLocation, deps: DeviceTaskDeps): VolumeFiles {
  return new VolumeFiles(deps.fileSystem, deps.kernel, setting, deps.checked);
}

/** Runs a task with the given dependencies; never rejects. */
export function runDeviceTaskOn(
  { task, argument }: DeviceMessage,
  deps: DeviceTaskDeps,
): Promise<Outcome<unknown>> {
  if (argument.isMoved === true) deps.volumes.close();
  const implementation = tasks[task] as (argument: unknown, deps: DeviceTaskDeps) => unknown;
  return outcomeOf(() => implementation(argument, deps));
}

/** Dependencies for tasks that share this file system and kernel. */
export function deviceTaskDeps(fileSystem: FileSystem, kernel: Kernel): DeviceTaskDeps {
  const volumes = new OpenVolumes(fileSystem);
  const space = new FreeSpace(fileSystem);
  return { fileSystem, kernel, volumes, space, copies: new Scratch(), checked: new Scratch() };
}

/** One entry per kernel requested in this thread. */
const depsByKernel = new Map<string | undefined, DeviceTaskDeps>();

/** Runs in a device thread: the one function that its entry file exports. */
export async function runDeviceTask(message: DeviceMessage): Promise<Outcome<unknown>> {
  const deps = await outcomeOf(() => nodeTaskDeps(message.argument.setting.kernel));
  return deps.kind === 'ok' ? runDeviceTaskOn(message, deps.value) : deps;
}

function nodeTaskDeps(force: string | undefined): DeviceTaskDeps {
  const known = depsByKernel.get(force);
  if (known !== undefined) return known;
  const deps = deviceTaskDeps(loadFileSystem(force), loadKernel({ force }).kernel);
  depsByKernel.set(force, deps);
  return deps;
}
