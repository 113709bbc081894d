/** The commands `themis collection ...`, as data. */

import type { CliCommand } from '../common/command.ts';
import { dataCommand } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import type { Flag } from '../common/flag.ts';
import { rangeFlags, ttlFlag } from '../common/shared-flags.ts';

const name = { name: 'name', description: 'the name of the collection' };
const key = { name: 'key', description: 'one value, or a JSON array with a value for each field' };

const indexFlag: Flag = {
  key: 'index',
  kind: 'text',
  placeholder: 'name',
  description: 'by this index instead of the key',
};
const asIsFlag: Flag = {
  key: 'asIs',
  kind: 'switch',
  description: 'the records have all migrations and computed fields, and the right types',
};

const scanFlags: readonly Flag[] = [
  indexFlag,
  { key: 'prefix', kind: 'text', placeholder: 'key', description: 'with these first fields' },
  { key: 'startsWith', kind: 'text', placeholder: 'text', description: 'the next field begins so' },
  ...rangeFlags.filter((flag) => flag.key !== 'prefix'),
];

const get = dataCommand('collection get', async () => (await import('./records.ts')).get, {
  summary: 'print a record, by its key or an index',
  about:
    'Prints one record as the JSON that themis collection put takes. A value of the key gets the ' +
    'type that its field has in the stored records.',
  arguments: [name, key],
  flags: [indexFlag],
  examples: [
    { line: 'themis collection get orders 7 --dir ./data', what: 'by its key' },
    {
      line: 'themis collection get orders A-2 --index byInvoice --dir ./data',
      what: 'by an index',
    },
  ],
  exits: [exitCodes.notFound],
});

const put = dataCommand('collection put', async () => (await import('./records.ts')).put, {
  summary: 'add or replace a record, with its index entries',
  about:
    'Stores one whole record, also in place of a value that cannot be decoded. A date is written ' +
    `as {"$date": ...}. Your program's schema does not check the record.`,
  arguments: [name, { name: 'record', description: 'JSON (default: stdin)', isOptional: true }],
  flags: [ttlFlag('milliseconds until the record expires'), asIsFlag],
  examples: [
    { line: `themis collection put orders '{"id":7}' --dir ./data`, what: 'from the command line' },
    { line: 'cat order.json | themis collection put orders --dir ./data', what: 'from a file' },
  ],
  exits: [exitCodes.notFound],
});

const remove = dataCommand('collection delete', async () => (await import('./records.ts')).remove, {
  summary: 'delete a record, with its index entries',
  about:
    'Deletes one record, also one that cannot be decoded. Deleting a record that is not there ' +
    'succeeds, too. If several records match in an index, none is deleted.',
  arguments: [name, key],
  flags: [indexFlag],
  examples: [
    { line: 'themis collection delete orders 7 --dir ./data', what: 'by its key' },
    {
      line: 'themis collection delete orders A-2 --index byInvoice --dir ./data',
      what: 'by an index',
    },
  ],
  exits: [exitCodes.notFound],
});

const scan = dataCommand('collection scan', async () => (await import('./records.ts')).scan, {
  summary: 'list records in the order of the key or an index',
  about:
    'Prints records as JSON lines, as they are at one point in time. A bound is one value, or a ' +
    'JSON array with values for the first fields.',
  arguments: [name],
  flags: scanFlags,
  examples: [
    {
      line: 'themis collection scan orders --reverse --limit 5 --dir ./data',
      what: 'the last five',
    },
    {
      line: 'themis collection scan orders --index byCustomer --prefix ada --dir ./data',
      what: "Ada's orders",
    },
  ],
  exits: [exitCodes.notFound],
});

const count = dataCommand('collection count', async () => (await import('./records.ts')).count, {
  summary: 'count the records of a collection, or of a range',
  about:
    'Prints the number of records that themis collection scan lists with the same bounds. ' +
    'It also counts records that cannot be decoded.',
  arguments: [name],
  flags: scanFlags.filter((flag) => flag.key !== 'limit' && flag.key !== 'reverse'),
  examples: [
    { line: 'themis collection count orders --dir ./data', what: 'all records' },
    {
      line: 'themis collection count orders --index byCustomer --prefix ada --dir ./data',
      what: "Ada's orders",
    },
  ],
  exits: [exitCodes.notFound],
});

const list = dataCommand('collection list', async () => (await import('./run.ts')).list, {
  summary: 'list collections and sublevels',
  about:
    'Shows each collection with its key and its indexes, and each sublevel that has keys. The ' +
    'prefix selects its entries in themis scan. It also names unfinished migrations, builds ' +
    'and drops.',
  examples: [
    { line: 'themis collection list --dir ./data', what: 'for people' },
    { line: 'themis collection list --dir ./data -o json', what: 'for programs' },
  ],
});

const check = dataCommand('collection check', async () => (await import('./run.ts')).check, {
  summary: 'compare the indexes of a collection with its records',
  about:
    'Reads all records and index entries at one point in time, and counts the entries that are ' +
    'missing or stale. Only a write that bypasses the collection can cause those. It names ' +
    'each record that cannot be decoded. A repair changes no record, and may run beside writes.',
  flags: [{ key: 'repair', kind: 'switch', description: 'add missing entries, delete stale ones' }],
  arguments: [name],
  examples: [
    { line: 'themis collection check orders --dir ./data', what: 'exit code 3 for a wrong index' },
    { line: 'themis collection check orders --endpoints 10.0.0.1:7101', what: 'in a cluster' },
  ],
  exits: [exitCodes.notFound],
});

const drop = dataCommand('collection drop', async () => (await import('./run.ts')).drop, {
  summary: 'delete a collection with all its records, or one index',
  about:
    'Deletes a collection with its records, indexes and definition. With --index, it deletes ' +
    'only that index. Repeat the command to finish a drop that was interrupted.',
  arguments: [name],
  flags: [{ ...indexFlag, description: 'drop only this index' }],
  examples: [
    { line: 'themis collection drop orders --index byInvoice --dir ./data', what: 'one index' },
    { line: 'themis collection drop orders --dir ./data', what: 'with all records' },
  ],
  exits: [exitCodes.notFound],
});

const exportLines = dataCommand(
  'collection export',
  async () => (await import('./records.ts')).exportRecords,
  {
    summary: 'write the records of a collection as JSON lines or CSV',
    about:
      'Writes the definition, each record as it is at one point in time, and their number. Dates ' +
      'are written as {"$date": ...}, and likewise $bigint, $bytes, $map, $set, $instant and ' +
      'other types. CSV has only the records, with an apostrophe before each string that a spreadsheet would convert.',
    arguments: [name],
    flags: [
      {
        key: 'format',
        kind: 'choice',
        choices: ['jsonl', 'csv'],
        default: 'jsonl',
        description: 'JSON lines, or CSV for a spreadsheet',
      },
    ],
    examples: [
      { line: 'themis collection export orders --dir ./data > orders.jsonl', what: 'into a file' },
      { line: 'themis collection export orders --dir ./data | jq .id', what: 'for other programs' },
      {
        line: 'themis collection export orders --format csv --dir ./data > orders.csv',
        what: 'for a spreadsheet',
      },
    ],
    exits: [exitCodes.notFound],
  },
);

const importLines = dataCommand(
  'collection import',
  async () => (await import('./import.ts')).run,
  {
    summary: 'store records from JSON, CSV or the dump of a database',
    about:
      'Stores an export of Themis or MongoDB, JSON lines, a JSON array, or CSV with a header. A ' +
      'column is text unless --types names it: string, number, bigint, boolean, date, bytes, ' +
      'instant, plainDate, duration, base64, json or jsonb. Records of the same key are replaced ' +
      'and counted, so it can be repeated. It ends at the first invalid record. ' +
      "Your program's schema does not check the records.",
    arguments: [
      name,
      { name: 'file', description: 'the records (default: stdin)', isOptional: true },
    ],
    flags: [
      {
        key: 'keyFields',
        kind: 'list',
        placeholder: 'field,...',
        description: 'create a missing collection with this key',
      },
      {
        key: 'types',
        kind: 'list',
        placeholder: 'field:type,...',
        description: 'convert these fields',
      },
      {
        key: 'decimal',
        kind: 'choice',
        choices: ['point', 'comma'],
        description: 'the decimal mark of numbers',
      },
      {
        key: 'dateOrder',
        kind: 'choice',
        choices: ['dmy', 'mdy'],
        description: 'for dates such as 01/02/2030',
      },
      {
        key: 'timeZone',
        kind: 'text',
        placeholder: 'name',
        description: 'for dates without an offset',
      },
      {
        key: 'delimiter',
        kind: 'text',
        placeholder: 'character',
        description: 'of CSV (default: found in the header)',
      },
      {
        key: 'quoting',
        kind: 'choice',
        choices: ['double', 'escaped', 'none', 'backslash'],
        description: 'of CSV; Spark: escaped; dumps of SQL: backslash',
        defaultText: 'double',
      },
      {
        key: 'tags',
        kind: 'choice',
        choices: ['fields', 'types'],
        description: 'what $set, $bigint and the like are in JSON that is no export',
      },
      {
        key: 'null',
        kind: 'list',
        placeholder: 'word,...',
        description: "cells of CSV that are null, such as NULL or ''",
      },
      {
        key: 'charset',
        kind: 'text',
        placeholder: 'name',
        description: 'such as windows-1252 or utf-16 (default: utf-8)',
      },
      {
        key: 'skipInvalid',
        kind: 'switch',
        description: 'name invalid records, go on, and exit with code 1',
      },
      { ...asIsFlag, description: `${asIsFlag.description}, and the right types` },
    ],
    examples: [
      { line: 'themis collection import orders orders.jsonl --dir ./data', what: 'an export' },
      {
        line: 'themis collection import orders all.csv --types id:number --dir ./data',
        what: 'a spreadsheet',
      },
      {
        line: 'themis collection import users users.json --key-fields _id --dir ./data',
        what: 'from mongoexport',
      },
    ],
    exits: [exitCodes.notFound],
  },
);

export const collectionCommands: readonly CliCommand[] = [
  list,
  get,
  put,
  remove,
  scan,
  count,
  check,
  drop,
  exportLines,
  importLines,
];
