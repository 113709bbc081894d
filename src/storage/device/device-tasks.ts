/**
 * The tasks of device threads, by name. Arguments and results are plain data; a thread keeps only
 * open files. Dependencies are injected: Node's file system in a thread, an in-memory one inline.
 */
import { ThemisError } from '../../runtime/base/index.js';
import type { FileSystem } from '../../runtime/io/index.js';
import { type Kernel, loadFileSystem, loadKernel } from '../../runtime/kernel/index.js';
import { type Outcome, outcomeOf } from '../../runtime/pool/index.js';
import { type DeviceIdentity, writeIdentity } from './device-identity.js';
import { type DeviceTable, writeTable } from './device-table.js';
import { type DeviceRoom, FreeSpace } from './free-space.js';
import { OpenVolumes } from './open-volumes.js';
import { type FoundFolder, initializeFolder, makeFolder, recognizeFolder } from './recognition.js';
import { Scratch } from './scratch.js';
import { volumePath } from './volume.js';
import {
  type DeviceLocation,
  type LoadedVolume,
  VolumeFiles,
  type VolumeListing,
} from './volume-files.js';
import type { VolumeIndex } from './volume-index.js';
import {
  type CopiedFragments,
  type CopyStep,
  type FoundDamage,
  VolumeWriter,
  type VolumeWriterDeps,
  type WriteGroup,
} from './volume-writer.js';

/** Common to all arguments: the device, and the kernel that the thread loads. */
interface OnDevice {
  readonly setting: DeviceLocation;
  /** Another thread served the device meanwhile, so this thread's open files may be stale. */
  readonly isMoved?: boolean;
}

interface OnVolume extends OnDevice {
  readonly volume: number;
}

export interface ProbeResult {
  readonly found: FoundFolder;
  /** Null if the folder is not a device. */
  readonly room: DeviceRoom | null;
}

/** Argument and result of every task. Each throws the system's errors. */
export interface DeviceTasks {
  /** Makes the folder where there is none, so that it can be locked. */
  'make-folder': { argument: OnDevice; result: null };
  /** Makes an empty folder a device. */
  initialize: { argument: OnDevice & { readonly identity: DeviceIdentity }; result: null };
  /** The folder's current content and free space. */
  probe: { argument: OnDevice; result: ProbeResult };
  'write-identity': { argument: OnDevice & { readonly identity: DeviceIdentity }; result: null };
  /** Here the setting's path is the data folder, not a device. */
  'write-table': { argument: OnDevice & { readonly table: DeviceTable }; result: null };
  'list-volumes': { argument: OnDevice; result: VolumeListing & { readonly room: DeviceRoom } };
  'load-volume': { argument: OnVolume; result: LoadedVolume };
  'create-volume': { argument: OnVolume & { readonly volumeBytes: number }; result: null };
  'reopen-volume': { argument: OnVolume; result: null };
  'write-index': {
    argument: OnDevice & {
      readonly index: Pick<VolumeIndex, 'volume' | 'end' | 'isSealed' | 'rows'>;
    };
    result: null;
  };
  /** `full`: nothing was written, because the remaining space is reserved for compaction. */
  append: { argument: OnDevice & { readonly group: WriteGroup }; result: 'written' | 'full' };
  copy: { argument: OnDevice & { readonly step: CopyStep }; result: CopiedFragments };
  verify: { argument: OnVolume & { readonly rows: Uint32Array }; result: readonly FoundDamage[] };
  'free-volume': { argument: OnVolume; result: DeviceRoom };
  /** Closes the files that the thread has open; tasks open again what they need. */
  'close-files': { argument: OnDevice; result: null };
  /** Frees the space after `end` in a sealed volume. */
  'cut-volume': { argument: OnVolume & { readonly end: number }; result: DeviceRoom };
}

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

type DeviceTaskTable = {
  readonly [T in keyof DeviceTasks]: (
    argument: DeviceTasks[T]['argument'],
    deps: DeviceTaskDeps,
  ) => DeviceTasks[T]['result'];
};

const tasks: DeviceTaskTable = {
  'make-folder': ({ setting }, { fileSystem }) => {
    makeFolder(fileSystem, setting.path);
    return null;
  },
  initialize: ({ setting, identity }, { fileSystem, kernel }) => {
    refuseDevice(recognizeFolder(fileSystem, setting.path, kernel), setting.path);
    initializeFolder(fileSystem, setting.path, kernel, identity);
    return null;
  },
  probe: ({ setting }, { fileSystem, kernel, space }) => {
    const found = recognizeFolder(fileSystem, setting.path, kernel);
    return { found, room: found.kind === 'device' ? space.room(setting.path) : null };
  },
  'write-identity': ({ setting, identity }, { fileSystem, kernel }) => {
    writeIdentity(fileSystem, setting.path, kernel, identity);
    return null;
  },
  'write-table': ({ setting, table }, { fileSystem, kernel }) => {
    writeTable(fileSystem, setting.path, kernel, table);
    return null;
  },
  'list-volumes': ({ setting }, deps) => {
    const listing = filesOf(setting, deps).list();
    return { ...listing, room: deps.space.room(setting.path) };
  },
  'load-volume': ({ setting, volume }, deps) => filesOf(setting, deps).load(volume),
  'create-volume': ({ setting, volume, volumeBytes }, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).create(volume, volumeBytes);
    return null;
  },
  'reopen-volume': ({ setting, volume }, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).reopen(volume);
    return null;
  },
  'write-index': ({ setting, index }, deps) => {
    filesOf(setting, deps).writeIndex(index);
    return null;
  },
  append: ({ setting, group }, deps) => {
    if (!deps.space.takes(setting.path, bytesOf(group))) return 'full';
    new VolumeWriter({ ...deps, setting }).append(group);
    return 'written';
  },
  copy: ({ setting, step }, deps) => new VolumeWriter({ ...deps, setting }).copy(step),
  verify: ({ setting, volume, rows }, deps) =>
    new VolumeWriter({ ...deps, setting }).verify(volume, rows),
  'free-volume': ({ setting, volume }, deps) => {
    deps.volumes.forget(volumePath(setting.path, volume));
    filesOf(setting, deps).free(volume);
    return deps.space.roomAfterFree(setting.path);
  },
  'close-files': (_, { volumes }) => {
    volumes.close();
    return null;
  },
  'cut-volume': ({ setting, volume, end }, deps) => {
    filesOf(setting, deps).cut(volume, end);
    return deps.space.roomAfterFree(setting.path);
  },
};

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
