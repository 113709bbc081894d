/** Queues: their counts, their jobs by status, and one job with its failure and a retry. */
import { h, type VNode } from 'preact';
import type { JobInfo } from '../../../../modules/queue/index.ts';
import type { ConsoleViews, CutText, QueueJobDetail, QueueRow } from '../../model.ts';
import { actionButton } from '../parts/action-dialog.ts';
import { addressOf, go, type ViewQuery } from '../parts/address.ts';
import { useView } from '../parts/api.ts';
import {
  applicationOf,
  cutNote,
  pathOf,
  rowButton,
  Sublevels,
  searchForm,
  textField,
  valueText,
} from '../parts/browser-parts.ts';
import type { ViewProps } from '../parts/cluster-parts.ts';
import {
  badge,
  choice,
  el,
  empty,
  link,
  loaded,
  type Markup,
  pairs,
  panel,
  type TableColumn,
  table,
} from '../parts/elements.ts';
import { amount, duration, moment } from '../parts/format.ts';

const view = 'queues';
/** The counts read a key for each job. */
const countEveryMs = 10_000;
const jobsEveryMs = 3_000;

/** `time` names what the time of such a job means. */
const statuses = {
  failed: { title: 'Failed', time: 'Failed at', tone: 'bad' },
  running: { title: 'Running', time: 'Started', tone: 'info' },
  waiting: { title: 'Waiting', time: 'Due since', tone: 'quiet' },
  delayed: { title: 'Delayed', time: 'Due', tone: 'quiet' },
} as const;
const statusNames = Object.keys(statuses) as (keyof typeof statuses)[];

export function QueuesView(props: ViewProps): VNode {
  const application = applicationOf(props);
  const { queue } = props.settings;
  const settings = { ...props.settings, application };
  if (queue !== undefined)
    return el('div.stack', pathOf(view, props, queue), h(Jobs, { settings }));
  const sublevels = h(Sublevels, { ...props, view });
  return el('div.stack', pathOf(view, props), h(Queues, { application }), sublevels);
}

function Queues({ application }: { application: string }): VNode {
  const counts = statusNames.map((status): TableColumn<QueueRow> => {
    const cell = ({ name: queue, [status]: count }: QueueRow): Markup => {
      if (count === 0) return el('span.muted', '0');
      const href = `#${addressOf(view, { application, queue, status })}`;
      const text = status === 'failed' ? badge('bad', amount(count)) : amount(count);
      return el('a', { href, 'aria-label': `${amount(count)} ${status} in ${queue}` }, text);
    };
    return [statuses[status].title, cell, 'number'];
  });
  const list = (queues: ConsoleViews['queues']): Markup => {
    if (queues.rows.length === 0) return empty('No queue here has a job.');
    return [
      table('Queues', queues.rows, [
        ['Name', ({ name }) => link(addressOf(view, { application, queue: name }), name), 'wrap'],
        ...counts,
        ['Longest wait', (one) => duration(one.waiting === 0 ? null : one.longestWaitMs), 'number'],
      ]),
      cutNote(queues, 'themis queue list'),
    ];
  };
  return panel('Queues', null, loaded(useView('queues', countEveryMs, { application }), list));
}

function Jobs({ settings }: { settings: ViewQuery }): VNode {
  const { application = '', queue = '', id } = settings;
  const status = statusNames.find((one) => one === settings['status']) ?? 'failed';
  const place = { application, queue, status };
  const columns: TableColumn<JobInfo>[] = [
    ['Id', (job) => rowButton(view, settings, 'id', job.id)],
    [statuses[status].time, ({ timeMs }) => moment(timeMs)],
    ['Attempts', ({ attempts }) => attempts, 'number'],
    ['Last error', ({ error }) => el('code.preview', error), 'wide'],
  ];
  if (status === 'failed')
    columns.push(['Actions', (job) => retryButton(settings, job), 'buttons']);
  const list = (jobs: ConsoleViews['queueJobs']): Markup => {
    if (jobs.rows.length === 0) return empty(`There is no ${status} job.`);
    return [table('Jobs', jobs.rows, columns, (job) => job.id), cutNote(jobs, 'themis queue jobs')];
  };
  const options = statusNames.map((one) => [statuses[one].title, one] as const);
  return el(
    'div.browser',
    panel(
      'Jobs',
      choice('Status', options, status, (chosen) => go(view, { ...place, status: chosen })),
      searchForm(
        view,
        place,
        el('div.grow', textField('Id', 'id', settings)),
        el('button', 'Show'),
      ),
      loaded(useView('queueJobs', jobsEveryMs, place), list),
    ),
    id === undefined
      ? panel('Job', null, empty('Choose a job to read its data and its failure.'))
      : h(JobPanel, { query: { application, queue, id } }),
  );
}

function retryButton({ application = '', queue = '' }: ViewQuery, { id }: JobInfo): VNode {
  return actionButton({ kind: 'retry', application, queue, id }, id);
}

function JobPanel({ query }: { query: ViewQuery }): VNode {
  const text = (title: string, value: CutText): Markup => [
    el('h3', title),
    valueText(title, value, 'themis queue show'),
  ];
  const facts = ({ status, timeMs, attempts, priority, error }: JobInfo): VNode =>
    pairs([
      ['Status', badge(statuses[status].tone, status)],
      [statuses[status].time, moment(timeMs)],
      ['Attempts', attempts],
      ['Priority', priority],
      ...(error === undefined ? [] : [['Last error', error] as const]),
    ]);
  const detail = ({ job, failed }: QueueJobDetail): Markup => [
    job && [facts(job), text('Data', job.data)],
    failed && [
      facts(failed),
      text('Data of the failed job', failed.data),
      text('Error', failed.stack),
    ],
  ];
  const found = useView('queueJob', jobsEveryMs, query);
  const failed = found.value?.failed;
  const aside = [el('code', query['id']), failed && retryButton(query, failed)];
  return panel('Job', aside, loaded(found, detail));
}
