/** Every command of `themis`, as data; implementations are loaded when they run. */

import { limits } from '../../runtime/config/index.ts';
import { archiveCommands } from './archive/commands.ts';
import { backupCommands } from './backup/commands.ts';
import { benchCommand } from './bench/commands.ts';
import { certCommands } from './cert/commands.ts';
import { chaosCommands } from './chaos/commands.ts';
import { clusterCommands } from './cluster/commands.ts';
import { collectionCommands } from './collection/commands.ts';
import type { CliCommand } from './common/command.ts';
import { command, dataCommand, storeCommand } from './common/define-command.ts';
import { textEncodings } from './common/encoding.ts';
import { demoEngineFlags } from './common/engine-flags.ts';
import { exitCodes } from './common/exit-codes.ts';
import type { Flag } from './common/flag.ts';
import {
  encodingFlag,
  keyArgument,
  keyEncodingFlag,
  rangeFlags,
  secondsFlag,
  ttlFlag,
} from './common/shared-flags.ts';
import { consoleCommand, consolePortFlag } from './console/commands.ts';
import { deviceCommands } from './device/commands.ts';
import { fileCommands } from './file/commands.ts';
import { leaseCommands } from './lease/commands.ts';
import { nodeCommands } from './node/commands.ts';
import { objectCommands } from './object/commands.ts';
import { queueCommands } from './queue/commands.ts';
import { sagaCommands } from './saga/commands.ts';
import { sloCommands } from './slo/commands.ts';
import { transactionCommands } from './transaction/commands.ts';

const seed: Flag = {
  key: 'seed',
  kind: 'number',
  min: 0,
  default: 1,
  description: 'decides every random choice',
};

const get = dataCommand('get', async () => (await import('./value.ts')).get, {
  summary: 'print the value of a key',
  about:
    'Prints the value of one key, byte for byte, so that it can be piped into a file or another ' +
    'program. Its checksum was verified before the first byte is printed: what you see is what ' +
    'was stored, or you see an error.',
  arguments: [keyArgument],
  flags: [
    {
      key: 'encoding',
      kind: 'choice',
      choices: ['raw', ...textEncodings],
      description: 'how the value is printed (default: raw, and utf8 with -o json)',
    },
    keyEncodingFlag,
  ],
  examples: [
    { line: 'themis get greeting --dir ./data', what: 'print a value' },
    { line: 'themis get photo.jpg --dir ./data > photo.jpg', what: 'back into a file' },
    { line: 'themis get photo.jpg --dir ./data -o json', what: 'as JSON; base64 if not text' },
  ],
  exits: [exitCodes.notFound],
});

const put = dataCommand('put', async () => (await import('./value.ts')).put, {
  summary: 'store a value under a key',
  about:
    'Stores a value: the second word, the contents of a file, or what arrives on stdin. When the ' +
    'command exits with code 0 the value is on the disk, whatever happens next (unless ' +
    '--durability buffered was chosen). The folder becomes a store if it is none yet.',
  arguments: [keyArgument, { name: 'value', description: 'the value', isOptional: true }],
  flags: [
    { key: 'file', kind: 'text', placeholder: 'path', description: 'take the value from a file' },
    ttlFlag('milliseconds until the value expires (default: never)'),
    encodingFlag('how the value is written on the command line'),
    keyEncodingFlag,
  ],
  examples: [
    { line: 'themis put greeting hello --dir ./data', what: 'a value from the command line' },
    { line: 'themis put photo.jpg --file photo.jpg --dir ./data', what: 'a file' },
    { line: 'themis put code 4711 --ttl-ms 60000 --dir ./data', what: 'gone after a minute' },
    { line: 'tar c src | themis put src.tar --dir ./data', what: 'whatever a program prints' },
  ],
});

const remove = dataCommand('delete', async () => (await import('./value.ts')).remove, {
  summary: 'delete a key',
  about:
    'Deletes one key. Deleting a key that is not there succeeds too, so that scripts may repeat ' +
    'it; with -o json the answer says whether there was something to delete.',
  arguments: [keyArgument],
  flags: [keyEncodingFlag],
  examples: [
    { line: 'themis delete greeting --dir ./data', what: 'delete a key' },
    { line: 'themis delete 00ff --key-encoding hex --dir ./data', what: 'a key that is not text' },
  ],
});

const increment = dataCommand('increment', async () => (await import('./value.ts')).increment, {
  summary: 'add to a counter',
  about:
    'Adds to the integer under a key atomically, and prints the sum. A missing value counts as ' +
    '0. A value that is no integer is refused, and stays as it is. The value keeps its expiry. ' +
    'The folder becomes a store if it is none yet.',
  arguments: [
    keyArgument,
    { name: 'amount', description: 'an integer (default: 1)', isOptional: true },
  ],
  flags: [
    ttlFlag('milliseconds until the counter expires, unless it has a TTL already'),
    keyEncodingFlag,
  ],
  examples: [
    { line: 'themis increment visits --dir ./data', what: 'add 1' },
    { line: 'themis increment stock -5 --dir ./data', what: 'subtract 5' },
    { line: 'themis increment tries --ttl-ms 60000 --dir ./data', what: 'count for a minute' },
  ],
});

const scan = dataCommand('scan', async () => (await import('./scan.ts')).run, {
  summary: 'list entries in the order of their keys',
  about:
    'Lists keys and values in bytewise order of the keys, as they were at one point in time: ' +
    'writes that happen meanwhile are not seen. One line each, a tab between key and value, ' +
    'control characters as \\xNN; with -o json one JSON object a line. Values that lie on ' +
    'devices (above 64 KiB, in a cluster above 1 MiB) are named with their size and not read, ' +
    'unless --large asks for them. Stops early and quietly when its reader does.',
  flags: [
    ...rangeFlags,
    { key: 'keysOnly', kind: 'switch', description: 'without the values' },
    { key: 'large', kind: 'switch', description: 'also the values that lie on devices' },
    encodingFlag('how values are printed'),
    keyEncodingFlag,
  ],
  examples: [
    { line: 'themis scan --dir ./data --prefix user/ --limit 10', what: 'the first ten users' },
    { line: 'themis scan --dir ./data --keys-only | wc -l', what: 'count the keys' },
    { line: `themis scan --dir ./data --prefix '!orders!tuple["ada"]'`, what: 'tuple keys' },
    { line: 'themis scan --dir ./data -o json', what: 'one JSON object a line' },
  ],
});

const compact = storeCommand('compact', async () => (await import('./compact.ts')).run, {
  summary: 'free the disk space of deleted and replaced values',
  about:
    'Rewrites the tables without deleted and replaced values. The log keeps such values for ' +
    'watches, and the devices keep large ones. --drop-history erases them from every file on ' +
    'every node, or fails and says why. A watch that is behind then fails.',
  flags: [{ key: 'dropHistory', kind: 'switch', description: 'erase them from every file' }],
  examples: [
    { line: 'themis compact --dir ./data', what: 'keep the history for watches' },
    { line: 'themis compact --drop-history --dir ./data', what: 'erase what was deleted' },
  ],
});

const status = storeCommand('status', async () => (await import('./status.ts')).run, {
  summary: 'show how a store is doing',
  about:
    'Opens a store and shows its health first, in one sentence, then the log, the applied ' +
    'state, and what the open had to repair. Programs read -o json: it has everything. For a ' +
    'folder that does not open, use themis doctor.',
  examples: [
    { line: 'themis status --dir ./data', what: 'for people' },
    { line: 'themis status --dir ./data -o json', what: 'for programs' },
  ],
});

const demo = command('demo', async () => (await import('./demo/run.ts')).run, {
  summary: 'watch it crash, rot, lose devices and nodes, and heal',
  about:
    'Stores thousands of real files and records, kills a writing process with kill -9 several ' +
    'times, flips bits in the files of the store, deletes a device and lets another rot while ' +
    'clients read, kills the leader of three nodes while clients write, and after each of these ' +
    'compares every byte with a ledger of what was acknowledged. Exits with code 0 only when ' +
    'every byte was there. Works in a temporary folder that it removes again, with devices of ' +
    'its own. On a terminal the nodes then serve a light load, with a console, until Ctrl-C.',
  flags: [
    {
      key: 'from',
      kind: 'text',
      placeholder: 'folder',
      description: 'the files to store (default: the dependencies of this package)',
    },
    {
      key: 'nodes',
      kind: 'number',
      min: 3,
      max: limits.nodesOfClusterMax,
      description: 'only the cluster, with so many nodes, to try it',
    },
    {
      key: 'stay',
      kind: 'switch',
      description: 'only start a cluster, and serve until a signal, also without a terminal',
    },
    {
      key: 'http',
      kind: 'text',
      placeholder: 'port',
      description:
        'the HTTP port of node 1; the next nodes take the next ports (default: free ones)',
    },
    consolePortFlag,
    secondsFlag('about how long it may take', 45),
    seed,
    { key: 'keep', kind: 'switch', description: 'leave the folder behind to look around' },
    ...demoEngineFlags,
  ],
  examples: [
    { line: 'themis demo', what: 'under a minute' },
    { line: 'themis demo --nodes 3 --stay', what: 'a cluster to try, with mutual TLS' },
    { line: 'themis demo --seconds 10 --from ./src', what: 'shorter, with files of your own' },
    { line: 'themis demo --dir ./themis-demo', what: 'in a new folder that stays' },
  ],
  exits: [exitCodes.unhealthy],
});

/** The process that `demo` kills. */
const demoWriter = command('demo-writer', async () => (await import('./demo/writer.ts')).run, {
  summary: 'write until killed',
  about: 'Started by themis demo: writes to its store until it is killed.',
  flags: [
    seed,
    { ...seed, key: 'round', description: 'which of the kills this is for' },
    ...demoEngineFlags,
  ],
  examples: [],
  isHidden: true,
});

const doctor = storeCommand('doctor', async () => (await import('./doctor/run.ts')).run, {
  isLocal: true,
  summary: 'say what this machine is good for, and what is wrong with a folder',
  about:
    'Checks what decides speed and safety here: the kernel for checksums and why it is not a ' +
    'better one, what a sync costs in each mode, file system, free space, Node.js. With --dir it ' +
    'also checks every checksum of a store without writing to it. Each line ends in OK, WARN or ' +
    'FAIL, and says what to do.',
  examples: [
    { line: 'themis doctor', what: 'this machine, in the current folder' },
    { line: 'themis doctor --dir ./data', what: 'this machine, and that store' },
    { line: 'themis doctor --dir ./data -o json', what: 'for a program; exit code 3 on FAIL' },
  ],
});

/** In the order of the help. */
export const commands: readonly CliCommand[] = [
  demo,
  get,
  put,
  remove,
  increment,
  scan,
  compact,
  ...collectionCommands,
  ...objectCommands,
  ...fileCommands,
  ...deviceCommands,
  ...backupCommands,
  ...archiveCommands,
  ...queueCommands,
  ...sagaCommands,
  ...leaseCommands,
  ...transactionCommands,
  ...certCommands,
  status,
  ...sloCommands,
  consoleCommand,
  doctor,
  benchCommand,
  ...nodeCommands,
  ...clusterCommands,
  ...chaosCommands,
  demoWriter,
];
