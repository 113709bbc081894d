/** The commands `themis collection ...`, as data. */
import type { Command } from '../common/command.js';
import { storeCommand } from '../common/define-command.js';
import { exitCodes } from '../common/exit-codes.js';

const name = { name: 'name', description: 'the name of the collection' };

const list = storeCommand('collection list', async () => (await import('./run.js')).list, {
  summary: 'list collections and sublevels',
  about:
    'Shows each collection with its key and its indexes, and each sublevel that has keys. The ' +
    'prefix selects its entries in themis scan.',
  examples: [
    { line: 'themis collection list --dir ./data', what: 'for people' },
    { line: 'themis collection list --dir ./data -o json', what: 'for programs' },
  ],
});

const check = storeCommand('collection check', async () => (await import('./run.js')).check, {
  summary: 'compare the indexes of a collection with its records',
  about:
    'Reads all records and index entries at one point in time, and counts the entries that are ' +
    'missing or stale. Only a write that bypasses the collection can cause those. To rebuild an ' +
    'index, call dropIndex, and open the collection again.',
  arguments: [name],
  examples: [
    { line: 'themis collection check orders --dir ./data', what: 'exit code 3 for a wrong index' },
    { line: 'themis collection check orders --endpoints 10.0.0.1:7101', what: 'in a cluster' },
  ],
  exits: [exitCodes.notFound],
});

const exportLines = storeCommand(
  'collection export',
  async () => (await import('./lines.js')).exportLines,
  {
    summary: 'write the records of a collection as JSON lines',
    about:
      'Writes the definition, each record as it is at one point in time, and their number. Dates ' +
      'are written as {"$date": ...}, and likewise $bigint, $bytes, $map and $set.',
    arguments: [name],
    examples: [
      { line: 'themis collection export orders --dir ./data > orders.jsonl', what: 'into a file' },
      { line: 'themis collection export orders --dir ./data | jq .id', what: 'for other programs' },
    ],
    exits: [exitCodes.notFound],
  },
);

const importLines = storeCommand(
  'collection import',
  async () => (await import('./lines.js')).importLines,
  {
    summary: 'store records from JSON lines, with their index entries',
    about:
      'Stores what themis collection export wrote, or one record a line in a collection that ' +
      'exists. Records of the same key are replaced, so it can be repeated. Your ' +
      "program's schema does not check them.",
    arguments: [
      name,
      { name: 'file', description: 'the lines (default: stdin)', isOptional: true },
    ],
    examples: [
      { line: 'themis collection import orders orders.jsonl --dir ./data', what: 'from a file' },
      {
        line: 'jq -c .[] all.json | themis collection import orders --dir ./data',
        what: 'an array',
      },
    ],
    exits: [exitCodes.notFound],
  },
);

export const collectionCommands: readonly Command[] = [list, check, exportLines, importLines];
