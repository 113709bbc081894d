/** The commands `themis archive ...`, and the flags that `themis restore` has for archives. */

import type { CliArgument, CliCommand } from '../common/command.ts';
import { command } from '../common/define-command.ts';
import { engineFlags } from '../common/engine-flags.ts';
import { exitCodes } from '../common/exit-codes.ts';
import type { Flag } from '../common/flag.ts';
import { keyEncodingFlag } from '../common/shared-flags.ts';

const branchFlag: Flag = {
  key: 'branch',
  kind: 'text',
  placeholder: 'name',
  description: 'the branch of an archive, if several stores have continued its history',
};

export const archiveRestoreFlags: readonly Flag[] = [
  {
    key: 'at',
    kind: 'text',
    placeholder: 'time',
    description: 'the point in time to restore, an ISO time with its zone (default: the newest)',
  },
  {
    key: 'prefix',
    kind: 'text',
    placeholder: 'text',
    description: 'put only these keys of an archive back, into a store that may be in use',
  },
  keyEncodingFlag,
  branchFlag,
  {
    key: 'allowGap',
    kind: 'switch',
    description: 'if the archive lacks the time of --at, take the last restore point before it',
  },
  { key: 'dryRun', kind: 'switch', description: 'say what an archive would change, and stop' },
];

const archiveArgument: CliArgument = {
  name: 'archive',
  description: 'its folder, or s3://bucket/prefix',
};

const shared = {
  arguments: [archiveArgument],
  flags: [...engineFlags.filter(({ key }) => key === 'archiveKeyFile'), branchFlag],
  exits: [exitCodes.unhealthy],
};

const status = command('archive status', async () => (await import('./run.ts')).status, {
  ...shared,
  flags: [
    ...shared.flags,
    {
      key: 'maxAge',
      kind: 'text',
      placeholder: 'age',
      description: 'exit with code 3 if the newest restore point is older, such as 5m',
    },
  ],
  summary: 'show the times that an archive can restore',
  about:
    'Shows the times that can be restored, the gaps, the bases, the store and the branches. ' +
    'It finds missing segments by their names; themis archive verify reads all.',
  examples: [
    { line: 'themis archive status /mnt/nas/archive', what: 'in a folder' },
    { line: 'themis archive status s3://backups/shop -o json', what: 'in a bucket, for programs' },
    { line: 'themis archive status s3://backups/shop --max-age 5m', what: 'as a check' },
  ],
});

const verify = command('archive verify', async () => (await import('./run.ts')).verify, {
  ...shared,
  summary: 'rehearse restores from an archive',
  about:
    'Reads and checks everything that a restore may need, replays the log over each base, and ' +
    "compares the results with hashes of the store's own state. It changes nothing, and ends " +
    'with 3 if the archive is damaged.',
  examples: [
    { line: 'themis archive verify /mnt/nas/archive', what: 'every night' },
    { line: 'themis archive verify s3://backups/shop --archive-key-file key', what: 'encrypted' },
  ],
});

export const archiveCommands: readonly CliCommand[] = [status, verify];
