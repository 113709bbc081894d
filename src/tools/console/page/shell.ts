/** The frame of every view: navigation, health summary, running actions and theme. */
import { type FunctionComponent, h, type VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Health } from '../../../store/contract/index.ts';
import type { ConsoleAbout, ConsoleJob } from '../model.ts';
import { ActionDialog } from './parts/action-dialog.ts';
import { addressOf, useAddress } from './parts/address.ts';
import { consoleEnded, type LiveView, useView } from './parts/api.ts';
import type { ViewProps } from './parts/cluster-parts.ts';
import { badge, choice, el, jobTones, type Markup } from './parts/elements.ts';
import { moment, timeZone } from './parts/format.ts';
import { ArchiveView } from './views/archive.ts';
import { CapacityView } from './views/capacity.ts';
import { CollectionsView } from './views/collections.ts';
import { EventsView } from './views/events.ts';
import { FilesView } from './views/files.ts';
import { KeysView } from './views/keys.ts';
import { NodesView } from './views/nodes.ts';
import { ObjectivesView } from './views/objectives.ts';
import { OverviewView } from './views/overview.ts';
import { QueuesView } from './views/queues.ts';
import { ShardsView } from './views/shards.ts';
import { StorageView } from './views/storage.ts';
import { TrafficView } from './views/traffic.ts';
import { LeasesView, SagasView, TransactionsView } from './views/work.ts';

const sections: Readonly<Record<string, Readonly<Record<string, FunctionComponent<ViewProps>>>>> = {
  Cluster: { Overview: OverviewView, Nodes: NodesView, Shards: ShardsView, Events: EventsView },
  Service: { Traffic: TrafficView, Objectives: ObjectivesView, Capacity: CapacityView },
  Work: { Transactions: TransactionsView, Sagas: SagasView, Leases: LeasesView },
  Data: {
    Collections: CollectionsView,
    Queues: QueuesView,
    Files: FilesView,
    Keys: KeysView,
    Storage: StorageView,
    Archive: ArchiveView,
  },
};
const views = Object.values(sections).flatMap((section) => Object.entries(section));
const verdictTones = { healthy: 'good', degraded: 'warn', failed: 'bad' } as const;
const findingsShown = 4;
const headlineLettersMax = 110;

export function Shell(): VNode {
  const about = useView('about', 60_000);
  const health = useView('health', 2_000);
  const { view, settings } = useAddress();
  const theme = useTheme();
  const main = useRef<HTMLElement>(null);
  const [name, View] = views.find(([one]) => one.toLowerCase() === view) ?? [
    'Overview',
    OverviewView,
  ];
  const verdict = health.failure === null ? health.value?.verdict : 'unknown';
  useEffect(() => {
    document.title = [name, verdict, 'Themis'].filter(Boolean).join(' · ');
  }, [name, verdict]);
  const { application = '', collection, queue } = settings;
  useEffect(() => void scrollTo(0, 0), [name, application, collection, queue]);
  if ([about, health].some(({ failure }) => failure?.code === 'THEMIS_UNAUTHENTICATED')) {
    const advice = 'Open the newest address that themis console has printed. Each one works once.';
    return el('main.signed-out', brand(), el('h1', 'Not signed in'), el('p', advice));
  }
  const props = about.value &&
    health.value && { about: about.value, health: health.value, settings };
  return el(
    'div.shell',
    el(
      'header.side',
      el('button.skip', { onClick: () => main.current?.focus() }, 'Skip to content'),
      brand(),
      h(Navigation, { current: name, application, health: health.value }),
      el('div.foot', theme, about.value && el('p', `Version ${about.value.version}`)),
    ),
    el(
      'main',
      { ref: main, tabIndex: -1 },
      el('h1.unseen', name),
      healthLine(health, about.value),
      props && el('div.view', { key: name }, h(View, props)),
      h(Jobs, {}),
      h(ActionDialog, {}),
    ),
  );
}

function brand(): VNode {
  return el('div.brand', el('img', { src: 'icon.svg', alt: '', width: 24, height: 24 }), 'Themis');
}

/** Applies the chosen theme, or the system's, and returns the buttons that choose it. */
function useTheme(): VNode {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const [chosen, setChosen] = useState(localStorage.getItem('themis-theme') ?? '');
  const [isDark, setDark] = useState(system.matches);
  useEffect(() => {
    system.onchange = ({ matches }) => setDark(matches);
    return () => {
      system.onchange = null;
    };
  }, []);
  document.documentElement.dataset['theme'] = chosen || (isDark ? 'dark' : 'light');
  const options = Object.entries({ Auto: '', Light: 'light', Dark: 'dark' });
  return choice('Theme', options, chosen, (theme) => {
    localStorage.setItem('themis-theme', theme);
    setChosen(theme);
  });
}

interface NavigationProps {
  readonly current: string;
  /** Collections, Queues and Files stay in this application. */
  readonly application: string;
  readonly health: Health | null;
}

function Navigation({ current, application, health }: NavigationProps): VNode {
  const sagas = useView('sagas', 15_000).value ?? [];
  const transactions = useView('transactions', 15_000).value?.listed ?? [];
  const { nodes = [], groups = [], devices = [] } = health ?? {};
  const problems: Readonly<Record<string, readonly unknown[]>> = {
    Nodes: nodes.filter(({ condition }) => condition !== 'ok' && condition !== 'draining'),
    Shards: groups.filter(
      ({ group, slots, isWritable }) => !isWritable && (group === 0 || slots > 0),
    ),
    Transactions: transactions.filter(({ waiting }) => waiting > 0),
    Sagas: sagas.filter(({ state }) => state === 'parked'),
    Storage: devices.filter(({ state, role }) => state !== 'healthy' && role !== 'replaced'),
  };
  const item = (name: string): Markup => {
    const count = problems[name]?.length ?? 0;
    const attributes = {
      href: `#${addressOf(name.toLowerCase(), /Collections|Queues|Files/.test(name) ? { application } : {})}`,
      'aria-current': name === current && 'page',
    } as const;
    const mark = count > 0 && el('span.count', count, el('span.unseen', ' with problems'));
    return el('a', attributes, name, mark);
  };
  const lists = Object.entries(sections).map(([title, section]) => {
    const isStore = title === 'Cluster' && health?.nodes.length === 0;
    const names = Object.keys(section).filter((one) => !isStore || !/Nodes|Shards/.test(one));
    return el('div', el('p', isStore ? 'Store' : title), names.map(item));
  });
  return el('nav', { 'aria-label': 'Views' }, lists);
}

/** Shortens a long verdict to its first cause and its consequence; the findings list the rest. */
function headlineOf({ sentence, summary, causes }: Health) {
  if (sentence.length <= headlineLettersMax) return { sentence, causes };
  return { sentence: summary, causes: causes.slice(0, 1) };
}

function healthLine({ value, failure, atMs }: LiveView<Health>, about: ConsoleAbout | null): VNode {
  const tone = failure !== null ? 'bad' : value === null ? 'quiet' : verdictTones[value.verdict];
  const unknown = failure === consoleEnded ? failure.message : 'The store does not answer.';
  const { sentence, causes } =
    failure === null && value !== null
      ? headlineOf(value)
      : { sentence: failure === null ? 'Asking the store…' : unknown, causes: [unknown] };
  const findings = (failure === null ? (value?.findings ?? []) : [failure.message]).filter(
    (finding) => !causes.includes(finding),
  );
  if (failure !== null && value !== null) {
    findings.push(`The state below is that of ${moment(atMs)}: ${value.sentence}`);
  }
  const isStopped =
    value?.verdict === 'failed' &&
    value.groups.some(({ mayFail }) => mayFail < 0) &&
    value.nodes.some(({ condition, isFenced }) => condition === 'silent' && !isFenced);
  const advice = [
    'Start the silent nodes again. If they are lost for good, ',
    el('code', 'themis cluster recover'),
    ' goes on from the others.',
  ];
  const list = (texts: readonly string[]): Markup =>
    texts.length > 0 &&
    el(
      'ul',
      texts.map((text) => el('li', text)),
    );
  const others = findings.slice(findingsShown);
  return el(
    `section.health.${tone}`,
    { 'aria-label': 'Health' },
    el('p.sentence', { role: 'status' }, sentence),
    el(
      'p.where',
      el('span', about?.location),
      atMs > 0 && el('span', `as of ${moment(atMs)} ${timeZone}`),
    ),
    list(findings.slice(0, findingsShown)),
    others.length > 0 && el('details', el('summary', `${others.length} more`), list(others)),
    about?.isCluster && isStopped && el('p.advice', advice),
  );
}

/** Actions that run or have ended since the page was opened, until they are dismissed. */
function Jobs(): VNode {
  const jobs = useView('jobs', 1_000).value;
  const [hidden, setHidden] = useState<readonly number[] | null>(null);
  if (hidden === null && jobs !== null) {
    setHidden(jobs.filter(({ state }) => state !== 'running').map(({ number }) => number));
  }
  const card = ({ number, title, state, text }: ConsoleJob): Markup => {
    if (hidden === null || hidden.includes(number)) return null;
    const onClick = () => setHidden([...hidden, number]);
    return el(
      'div.job',
      { key: number },
      el('p', badge(jobTones[state], state), ' ', el('strong', title)),
      el('button', { onClick, 'aria-label': `Dismiss ${title}` }, '×'),
      el('p', text),
    );
  };
  return el('div.jobs', { role: 'status' }, jobs?.slice(0, 3).map(card));
}
