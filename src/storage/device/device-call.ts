/** Runs the tasks of one device in its thread, and converts errors into faults. */
import { faultOf } from './device-fault.ts';
import type { DeviceTasks, DeviceThreads } from './device-tasks.ts';
import type { DeviceLocation } from './volume-files.ts';

/** A task's argument without the fields common to all tasks of the device. */
export type CallArgument<T extends keyof DeviceTasks> = Omit<DeviceTasks[T]['argument'], 'setting'>;

export type CallResult<R> =
  | { readonly kind: 'done'; readonly value: R }
  | { readonly kind: 'fault'; readonly fault: ReturnType<typeof faultOf> };

export class DeviceCall {
  readonly setting: DeviceLocation;
  readonly #threads: DeviceThreads;

  constructor(threads: DeviceThreads, setting: DeviceLocation) {
    this.#threads = threads;
    this.setting = setting;
  }

  /** Never rejects. */
  async run<T extends keyof DeviceTasks>(
    task: T,
    argument: CallArgument<T>,
  ): Promise<CallResult<DeviceTasks[T]['result']>> {
    try {
      // Together these form the full argument, but TypeScript cannot infer that for a generic T.
      const whole = { ...argument, setting: this.setting } as DeviceTasks[T]['argument'];
      return { kind: 'done', value: await this.#threads.run(task, whole) };
    } catch (error) {
      return { kind: 'fault', fault: faultOf(error) };
    }
  }
}
