/** A database in memory: a plain store on the backend of volatile-backend.ts. */

import { invalid, type ThemisError } from '../../runtime/base/index.ts';
import {
  type EncodingOption,
  limits,
  optionTable,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../../runtime/config/index.ts';
import { globalTiming } from '../../runtime/io/index.ts';
import type { OpenStore, PublicStore } from '../../store/contract/index.ts';
import { type Backend, loadVolatileBackends, openStoreOn } from '../../store/core/index.ts';
import { type DiskUsage, diskUsageOf } from '../level/index.ts';
import type { Decoded, Encodings } from './encodings.ts';
import { opened } from './open.ts';
import { entryUsage, Themis } from './themis.ts';

/** Every other option needs a disk, a thread, the addon or a cluster. */
const memoryOptionNames = [
  'keyEncoding',
  'valueEncoding',
  'sublevel',
  'createIfMissing',
  'errorIfExists',
  'passive',
  'cacheBytes',
  'segmentBytes',
  'ringBytes',
  'snapshotLogBytes',
  'snapshotSecondsMax',
  'redundancy',
  'redundancyByPrefix',
  'inlineBytesMax',
  'blobMemoryBytes',
  'scrubBytesPerSecond',
  'metricsPort',
  'metricsHost',
  'registry',
  'onEvent',
  'tracing',
  'slo',
] as const satisfies readonly (keyof ThemisOptions)[];

/** The options of `open` that need no disk, thread, addon or cluster. */
export type MemoryOptions = Pick<ThemisOptions, (typeof memoryOptionNames)[number]>;

/**
 * Opens a new, empty database in memory, for tests. It uses no file, thread or addon, and follows
 * fake timers. Its entries last as long as the object, also through `close` and `open`.
 *
 * Errors: THEMIS_CONFIG_INVALID.
 */
export function openMemory<KE extends EncodingOption, VE extends EncodingOption, _Inferred>(
  options?: Omit<MemoryOptions, keyof Encodings<KE, VE>> & Encodings<KE, VE>,
): Promise<Themis<Decoded<KE>, Decoded<VE>>>;
/** The same with explicit types: `openMemory<string, User>({ valueEncoding: 'json' })`. */
export function openMemory<K, V>(options?: MemoryOptions): Promise<Themis<K, V>>;
export async function openMemory<K, V>(options: MemoryOptions = {}): Promise<Themis<K, V>> {
  checkOptions(options);
  return opened(new MemoryThemis<K, V>(options));
}

function checkOptions(options: ThemisOptions): void {
  if (typeof options !== 'object' || options === null) {
    throw invalid('openMemory takes no folder; its only argument is an object of options.');
  }
  validateOptions('memory', options);
  const taken: readonly string[] = memoryOptionNames;
  for (const { name } of optionTable) {
    const value: unknown = Reflect.get(options, name);
    if (taken.includes(name) || value === undefined || value === false) continue;
    const why = 'it has no disk, thread, addon or cluster';
    throw invalid(`openMemory takes no ${name}: ${why}. Leave it out, or use open with a folder.`);
  }
}

/** Gives each database its own location, which tells them apart in metrics and spans. */
let created = 0;

export class MemoryThemis<K = string, V = string> extends Themis<K, V> {
  constructor(options?: MemoryOptions) {
    const timing = globalTiming();
    let backendFor: ((options: ValidatedOptions) => Backend) | undefined;
    const hasLogBytes = options?.snapshotLogBytes !== undefined;
    const location = `/themis-memory-${++created}`;
    const open: OpenStore = async (validated) => {
      backendFor ??= await loadVolatileBackends(timing);
      const snapshotLogBytes = hasLogBytes ? validated.snapshotLogBytes : limits.volatileLogBytes;
      // Files in memory have no drive, which Windows has added to the validated location.
      const own = { ...validated, location, snapshotLogBytes };
      return openStoreOn(backendFor(own), own);
    };
    super(location, options, open, timing.clock, timing.timers);
  }

  override async addDevice(): Promise<never> {
    throw noDevices();
  }

  override async replaceDevice(): Promise<never> {
    throw noDevices();
  }

  protected override [diskUsageOf](store: PublicStore): Promise<DiskUsage> {
    return entryUsage(store);
  }
}

function noDevices(): ThemisError {
  return invalid('A database in memory takes no folder as a device; use open with a folder.');
}
