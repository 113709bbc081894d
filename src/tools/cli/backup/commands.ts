/** `themis backup`, `restore`, `export` and `import` as data. */
import { archiveRestoreFlags } from '../archive/commands.ts';
import type { CliArgument, CliCommand } from '../common/command.ts';
import { dataCommand, storeCommand } from '../common/define-command.ts';
import type { Flag } from '../common/flag.ts';
import { keyEncodingFlag, rangeFlags } from '../common/shared-flags.ts';

const rate: Flag = {
  key: 'bytesPerSecond',
  kind: 'number',
  min: 1,
  description: 'read no faster than this (default: as fast as it goes)',
};

const skipLost: Flag = {
  key: 'skipLost',
  kind: 'switch',
  description: 'name and leave out large values and ranges of keys that cannot be read',
};

const resume: Flag = {
  key: 'resume',
  kind: 'switch',
  description: 'skip the lines that an interrupted import has stored',
};

const backupArgument: CliArgument = { name: 'backup', description: 'the folder of the backup' };

const backup = storeCommand('backup', async () => (await import('./run.ts')).backup, {
  summary: 'copy a store as it is at one point in time',
  about:
    'Copies a store into a folder that is a store itself, and reads the copy again before it ' +
    'takes its name. An earlier backup in that folder is replaced at the end, and only what is ' +
    'new is written. After an interruption the next call goes on where it ended. With --dir it ' +
    'also reads the folder of a stopped node.',
  arguments: [backupArgument],
  flags: [rate, skipLost],
  examples: [
    { line: 'themis backup /mnt/nas/data --dir ./data', what: 'every night, to the same folder' },
    { line: 'themis backup ../copy --bytes-per-second 50000000', what: 'at most 50 MB a second' },
  ],
});

const restore = storeCommand('restore', async () => (await import('./restore.ts')).run, {
  summary: 'make a store from a backup or an archive, or fill a cluster',
  about:
    'Reads the whole backup and checks it, then makes a store from it in a new or empty folder. ' +
    'The new store may have another layout: replicas, or devices on other drives. With ' +
    '--endpoints it fills an empty cluster, which refuses new clients from the end of that check ' +
    'until it is full. After an interruption the same command goes on where it ended. From an ' +
    'archive it restores the last restore point at or before --at, and only reads the archive.',
  arguments: [{ ...backupArgument, description: 'the folder of a backup or archive, or s3://...' }],
  flags: [rate, skipLost, ...archiveRestoreFlags],
  examples: [
    { line: 'themis restore /mnt/nas/data --dir ./data', what: 'after a loss' },
    { line: 'themis restore ./copy --dir ./data --replicas 3', what: 'with replicas' },
    { line: 'themis restore ./copy --endpoints a:7101 --certs ./certs', what: 'into new nodes' },
    {
      line: 'themis restore s3://bucket/a --at 2031-05-04T12:30Z --dir data',
      what: 'to a point in time',
    },
  ],
});

const exportEntries = dataCommand('export', async () => (await import('./export.ts')).run, {
  summary: 'write entries as JSON lines',
  about:
    'Writes all entries, or a range of them, as they are at one point in time: one JSON object a ' +
    'line, bytes that are not text as base64. The last line counts them, so that themis import ' +
    'knows whether anything is missing. With --dir it also reads the folder of a stopped node.',
  flags: [...rangeFlags, keyEncodingFlag, skipLost],
  examples: [
    {
      line: 'themis export --dir ./data > new && mv new data.jsonl',
      what: 'everything, in one file',
    },
    { line: 'themis export --dir ./data --prefix user/ | jq .value', what: 'for other programs' },
  ],
});

const importEntries = dataCommand('import', async () => (await import('./import.ts')).run, {
  summary: 'store entries from JSON lines',
  about:
    'Stores what themis export wrote, or lines of your own: {"key": "a", "value": "b"}. A value ' +
    'that is not a string is stored as JSON. Entries that exist are replaced. When a line is ' +
    'wrong, all lines before it are stored, and the message names it.',
  arguments: [{ name: 'file', description: 'the lines (default: stdin)', isOptional: true }],
  flags: [resume],
  examples: [
    { line: 'themis import data.jsonl --dir ./data', what: 'from a file' },
    { line: 'gunzip -c data.jsonl.gz | themis import --dir ./data', what: 'from a program' },
    { line: 'themis import data.jsonl --resume --dir ./data', what: 'after an interruption' },
  ],
});

export const backupCommands: readonly CliCommand[] = [
  backup,
  restore,
  exportEntries,
  importEntries,
];
