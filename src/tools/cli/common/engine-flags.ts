/**
 * The engine's options as flags of the commands that open a store, generated from the option table:
 * a new option becomes a flag automatically. `themis node` takes those of `nodeOptionNames`.
 */
import {
  archiveOptionNames,
  type Option,
  optionTable,
  sizeText,
} from '../../../runtime/config/index.ts';
import type { Flag, FlagValue } from './flag.ts';
import type { Settings } from './settings.ts';

/** Options that the commands set themselves, or that make no sense on a command line. */
const left: ReadonlySet<string> = new Set([
  'location',
  'createIfMissing',
  'errorIfExists',
  'readOnly',
  'shared',
  'attach',
  'restore',
  'keyEncoding',
  'valueEncoding',
  'sublevel',
  'passive',
  'inlineCommit',
  'registry',
  'onEvent',
  'tracing',
]);

const options = optionTable.filter(({ name }) => !left.has(name));

export const engineFlags: readonly Flag[] = options.map(flagOf);

const decidedByDemo: ReadonlySet<string> = new Set([
  ...archiveOptionNames,
  'replicas',
  'shards',
  'devices',
  'spares',
  'redundancy',
  'redundancyByPrefix',
  'inlineBytesMax',
]);

/** The demo deletes devices and nodes, so it never accepts the user's. */
export const demoEngineFlags: readonly Flag[] = engineFlags.filter(
  ({ key }) => !decidedByDemo.has(key),
);

/** The options to open a store with. Includes only given options; the engine has the defaults. */
export function engineOptions(
  settings: Settings,
  flags = engineFlags,
): Readonly<Record<string, FlagValue>> {
  const given: Record<string, FlagValue> = {};
  for (const { key } of flags) {
    const value = settings.value(key);
    if (value !== null) given[key] = value;
  }
  return given;
}

export function flagOf({ name, range, help, default: fallback }: Option): Flag {
  const defaultText = range.kind === 'bytes' ? sizeText(Number(fallback)) : String(fallback);
  const base = { key: name, description: help, ...(fallback !== null && { defaultText }) };
  switch (range.kind) {
    case 'boolean':
      return { ...base, kind: 'switch' };
    case 'choice':
      return { ...base, kind: 'choice', choices: range.choices };
    case 'bytes':
      return { ...base, kind: 'size', min: range.min, max: range.max };
    case 'integer':
      return { ...base, kind: 'number', min: range.min, max: range.max };
    case 'paths':
      return { ...base, kind: 'list', placeholder: 'folder,folder' };
    default:
      return { ...base, kind: 'text', placeholder: 'text' };
  }
}
