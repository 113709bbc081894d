/** The command `themis file list`, as data. */
import type { CliCommand } from '../common/command.ts';
import { dataCommand } from '../common/define-command.ts';
import { limitFlag } from '../common/shared-flags.ts';

const list = dataCommand('file list', async () => (await import('./run.ts')).list, {
  summary: 'list the buckets of files, or the files of one',
  about:
    'Without a bucket, shows the buckets of themis-engine/files. With one, shows its files in ' +
    'the order of their names, with their sizes. It reads no content.',
  arguments: [{ name: 'bucket', description: 'the name given to openFiles', isOptional: true }],
  flags: [
    { key: 'prefix', kind: 'text', placeholder: 'text', description: 'only names that begin so' },
    limitFlag('at most so many', 1_000),
  ],
  examples: [
    { line: 'themis file list --dir ./data', what: 'the buckets' },
    { line: 'themis file list documents --prefix ada/ --dir ./data', what: 'some files' },
  ],
});

export const fileCommands: readonly CliCommand[] = [list];
