/** The commands `themis device ...`, and those that repair and scrub devices, as data. */
import type { CliArgument, CliCommand } from '../common/command.ts';
import { command, storeCommand } from '../common/define-command.ts';
import { engineFlags } from '../common/engine-flags.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { forceFlag, keyArgument, keyEncodingFlag } from '../common/shared-flags.ts';

const numberArgument: CliArgument = {
  name: 'number',
  description: 'the number of the device (see themis device list)',
};

const pathArgument: CliArgument = {
  name: 'path',
  description: 'an empty folder, best on a drive of its own',
};

const list = storeCommand('device list', async () => (await import('./run.ts')).list, {
  summary: 'list the folders that hold large values',
  about:
    'Shows each device: its state, what it holds and what is free, and why it is not healthy. ' +
    'Says plainly when devices share a drive, because then one lost drive takes all of them.',
  examples: [
    { line: 'themis device list --dir ./data', what: 'for people' },
    { line: 'themis device list --dir ./data -o json', what: 'for programs' },
  ],
});

const add = storeCommand('device add', async () => (await import('./run.ts')).add, {
  summary: 'make an empty folder a device, or a spare',
  about:
    'Makes an empty folder a device of the store, which remembers it from then on. New values ' +
    'are spread over it too. A spare waits: when a device fails, it takes its place, and the ' +
    'lost fragments are rebuilt on it automatically.',
  arguments: [pathArgument],
  flags: [{ key: 'spare', kind: 'switch', description: 'waits until a device fails' }],
  examples: [
    { line: 'themis device add /mnt/g --dir ./data', what: 'one more device' },
    { line: 'themis device add /mnt/h --spare --dir ./data', what: 'for the day one fails' },
  ],
});

const replace = storeCommand('device replace', async () => (await import('./run.ts')).replace, {
  summary: 'put an empty folder in the place of a device',
  about:
    'Puts an empty folder in the place of a device and rebuilds the old fragments on it, ' +
    'from the others. Waits for the rebuild; after Ctrl-C the next open continues it. ' +
    'A device that works is replaced only while every value is whole.',
  arguments: [numberArgument, pathArgument],
  flags: [forceFlag],
  examples: [
    { line: 'themis device replace 2 /mnt/new --dir ./data', what: 'a new drive for device 2' },
    { line: 'themis device replace 2 ./data/device-2 --dir ./data', what: 'emptied, same place' },
  ],
});

const remove = storeCommand('device remove', async () => (await import('./run.ts')).remove, {
  summary: 'take a device out of the store',
  about:
    'Removes a device and rebuilds its fragments on the others. Its folder stays as it is. ' +
    'Refused when fewer devices would be left than the redundancy needs, or while a value is not ' +
    'whole, unless --force says so.',
  arguments: [numberArgument],
  flags: [forceFlag],
  examples: [
    { line: 'themis device remove 6 --dir ./data', what: 'one of seven' },
    { line: 'themis device remove 3 --force --dir ./data', what: 'although too few are left' },
  ],
});

const takeOver = command('device take-over', async () => (await import('./take-over.ts')).run, {
  summary: 'make this copy of a store the owner of its devices',
  about:
    'A copy of a data folder shares the devices outside it, and its linked subfolders, with the ' +
    'original. Only their owner can be written. This command makes the closed store or node in ' +
    '--dir the owner. Its next open frees the large values that only the other copy has; until ' +
    'then the same command gives everything back. Exits with code 3 when a device is away.',
  flags: engineFlags.filter(({ key }) => ['devices', 'spares', 'kernel'].includes(key)),
  examples: [
    { line: 'themis device take-over --dir ./data', what: 'after a rollback to a snapshot' },
    { line: 'themis device take-over --devices /mnt/a,/mnt/b --dir ./data', what: 'at new paths' },
  ],
  exits: [exitCodes.unhealthy],
});

const scrub = storeCommand('scrub', async () => (await import('../common/repair-run.ts')).scrub, {
  summary: 'read and verify all large values, and repair what is damaged',
  about:
    'Reads every fragment on every device at full speed, compares it with the digest in the log, ' +
    'and rebuilds the damaged ones. An open store does the same by itself, slowly ' +
    '(--scrub-bytes-per-second). In a cluster, every node reads its own. Exits with code 3 when ' +
    'something could not be repaired.',
  examples: [
    { line: 'themis scrub --dir ./data', what: 'everything, with progress' },
    { line: 'themis scrub --dir ./data -o json', what: 'the outcome for a program' },
    { line: 'themis scrub --endpoints a:7101,b:7101', what: 'all nodes of a cluster' },
  ],
});

const repair = storeCommand(
  'repair',
  async () => (await import('../common/repair-run.ts')).repair,
  {
    summary: 'rebuild missing fragments now',
    about:
      'Checks which fragments are missing from the devices, and rebuilds them. ' +
      'An open store does so by itself; this command waits for the end. With a key it reads and ' +
      'verifies that value alone. Exits with code 3 when something could not be repaired.',
    arguments: [{ ...keyArgument, isOptional: true }],
    flags: [keyEncodingFlag],
    examples: [
      { line: 'themis repair --dir ./data', what: 'after a device was replaced' },
      { line: 'themis repair video.mp4 --dir ./data', what: 'one value' },
    ],
    exits: [exitCodes.notFound],
  },
);

export const deviceCommands: readonly CliCommand[] = [
  list,
  add,
  replace,
  remove,
  takeOver,
  scrub,
  repair,
];
