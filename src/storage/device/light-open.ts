/**
 * Loads the devices of a light store on the event loop, so that a program that uses no large value
 * starts no thread for them. See docs/internals/THREADS.md.
 *
 * Invariant: once a task has gone to a thread, all later ones do, so they keep their order.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import type { FileSystem } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  type DeviceTasks,
  type DeviceThreads,
  deviceTaskDeps,
  runDeviceTaskOn,
} from './device-tasks.ts';
import { Scratch } from './scratch.ts';

const loadingTasks: ReadonlySet<keyof DeviceTasks> = new Set([
  'examine-owner',
  'list-volumes',
  'load-volume',
]);
/** Each reads a folder, or the index of one volume. */
const tasksMax = 64;

/** Ends the load of a volume without a sound index, which a thread then scans. */
class NoScratch extends Scratch {
  override take(): never {
    throw new ThemisError('THEMIS_OVERLOADED', 'The event loop scans no volume; use a thread.');
  }
}

/** `isLight`: whether the device at a path may be read on the event loop. */
export function withLightOpen(
  threads: DeviceThreads,
  { fileSystem, kernel }: { readonly fileSystem: FileSystem; readonly kernel: Kernel },
  isLight: (path: string) => boolean,
): DeviceThreads {
  let tasksLeft = tasksMax;
  return {
    run: async <T extends keyof DeviceTasks>(task: T, argument: DeviceTasks[T]['argument']) => {
      if (tasksLeft-- > 0 && loadingTasks.has(task) && isLight(argument.setting.path)) {
        const deps = { ...deviceTaskDeps(fileSystem, kernel), checked: new NoScratch() };
        const outcome = await runDeviceTaskOn({ task, argument }, deps);
        if (outcome.kind === 'ok') return outcome.value as DeviceTasks[T]['result'];
      }
      tasksLeft = 0;
      return threads.run(task, argument);
    },
  };
}
