/**
 * The redundancy of large values comes from the options, or else from the previous open. The table
 * of devices stores it as JSON.
 */
import { copyRepair, must } from '../../../runtime/base/index.ts';
import {
  type RedundancyOption,
  redundancyInWords,
  redundancyOf,
  type ValidatedOptions,
} from '../../../runtime/config/index.ts';
import { RedundancyRules } from '../../../storage/blob/index.ts';
import { readTable, tableName } from '../../../storage/device/index.ts';
import type { StoreStatus } from '../../contract/index.ts';
import type { Backend } from '../backend/backend.ts';

/** In the text form that `redundancyOf` parses. */
export type StoreRedundancy = Pick<StoreStatus, 'redundancy' | 'redundancyByPrefix'>;

const atFirst: StoreRedundancy = { redundancy: '4+2', redundancyByPrefix: {} };

/** The caller holds the folder's lock. Throws THEMIS_FORMAT_NEWER and system errors. */
export function storeRedundancy(
  { fileSystem, kernel, events }: Pick<Backend, 'fileSystem' | 'kernel' | 'events'>,
  { location, redundancy, redundancyByPrefix }: ValidatedOptions,
): StoreRedundancy {
  const table = readTable(fileSystem, location, kernel.kernel);
  if (table.kind === 'valid' && table.repaired) {
    events.repaired(copyRepair('device', `${location}/${tableName}`));
  }
  const text = table.kind === 'valid' ? table.value.redundancy : '';
  const last: StoreRedundancy = text === '' ? atFirst : JSON.parse(text);
  return {
    redundancy: redundancy === undefined ? last.redundancy : redundancyInWords(redundancy),
    redundancyByPrefix:
      redundancyByPrefix === undefined ? last.redundancyByPrefix : inWords(redundancyByPrefix),
  };
}

/** Throws THEMIS_CONFIG_INVALID. */
export function rulesOf({ redundancy, redundancyByPrefix }: StoreRedundancy): RedundancyRules {
  const rules = Object.entries(redundancyByPrefix).map(([prefix, words]) => {
    return { prefix: Buffer.from(prefix), redundancy: parsed(words) };
  });
  return new RedundancyRules(parsed(redundancy), rules);
}

function parsed(words: string): RedundancyOption {
  return must(redundancyOf(words), 'the words of a redundancy');
}

export function inWords(rules: Readonly<Record<string, RedundancyOption>>): Record<string, string> {
  const entries = Object.entries(rules);
  return Object.fromEntries(entries.map(([prefix, rule]) => [prefix, redundancyInWords(rule)]));
}
