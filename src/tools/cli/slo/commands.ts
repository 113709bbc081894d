/** The commands `themis slo` and `themis capacity`, as data. */
import type { CliCommand } from '../common/command.ts';
import { storeCommand } from '../common/define-command.ts';
import type { Flag } from '../common/flag.ts';
import { reportSeconds } from './report-windows.ts';

const slo = storeCommand('slo', async () => (await import('./slo.ts')).run, {
  summary: 'show the objectives, their error budgets and burn rates',
  about:
    'Compares availability, latency, durability, replication lag and elections with their ' +
    'objectives, over all nodes that answer. Exits with code 3 while there is an alert. With ' +
    '--out it writes the report as text and as JSON, and exits with code 0 whatever the report ' +
    'says.',
  flags: [
    {
      key: 'report',
      kind: 'choice',
      choices: Object.keys(reportSeconds),
      defaultText: 'the window of the objectives',
      description: 'covers the last hour, day, 7 days or 30 days',
    },
    {
      key: 'out',
      kind: 'text',
      placeholder: 'folder',
      description: 'writes slo_report_<time>.txt and .json there',
    },
  ],
  examples: [
    { line: 'themis slo --endpoints 10.0.0.1:7101', what: 'of a cluster' },
    { line: 'themis slo --dir ./data -o json', what: 'of a store, for programs' },
    { line: 'themis slo --dir ./data --report weekly --out ./reports', what: 'from a cron job' },
  ],
});

function rateFlag(key: string, description: string): Flag {
  return { key, kind: 'number', isWhole: false, min: 0, max: 1e12, description };
}

const capacity = storeCommand('capacity', async () => (await import('./capacity.ts')).run, {
  summary: 'show growth, the days until each limit, and the nodes that a load needs',
  about:
    'Fits a line to the history of data and load that the nodes keep, up to 30 days of it, and ' +
    'says when disks and event loops reach their limits. Given a load, it works out the nodes ' +
    'for it from the measured cost of reads and writes.',
  flags: [
    rateFlag('reads', 'reads a second to plan for'),
    rateFlag('writes', 'writes a second to plan for'),
    {
      key: 'data',
      kind: 'size',
      min: 0,
      max: Number.MAX_SAFE_INTEGER,
      description: 'data to plan for, of one copy',
    },
  ],
  examples: [
    { line: 'themis capacity --endpoints 10.0.0.1:7101', what: 'growth and limits' },
    {
      line: 'themis capacity --endpoints 10.0.0.1:7101 --writes 50000 --data 900GiB',
      what: 'nodes for that',
    },
  ],
});

export const sloCommands: readonly CliCommand[] = [slo, capacity].map((command) => {
  return { ...command, isOfNode: true };
});
