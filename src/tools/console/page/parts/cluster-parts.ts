/** Nodes, replicas, activities and events, as several views show them. */
import type { VNode } from 'preact';
import type { ThemisEvent } from '../../../../runtime/base/index.ts';
import type {
  Activity,
  GroupHealth,
  Health,
  NodeHealth,
} from '../../../../store/contract/index.ts';
import type { ConsoleAbout } from '../../model.ts';
import type { ViewQuery } from './address.ts';
import { badge, el, type Markup, meter, panel, type Tone, table } from './elements.ts';
import { moment, percent } from './format.ts';

export interface ViewProps {
  readonly about: ConsoleAbout;
  readonly health: Health;
  readonly settings: ViewQuery;
}

export const eventTones = { debug: 'quiet', info: 'quiet', warn: 'warn', error: 'bad' } as const;

export function nodeStanding(node: NodeHealth): readonly [Tone, string] {
  const { condition, state } = node;
  if (node.isFenced) return ['bad', 'fenced'];
  if (state === 'LOST') return ['bad', 'lost'];
  if (['silent', 'expired', 'damaged'].includes(condition)) return ['bad', condition];
  if (condition === 'draining') return ['info', node.leads.length > 0 ? 'draining' : 'drained'];
  if (condition !== 'ok') return ['warn', condition];
  if (node.isSpare) return ['quiet', 'spare'];
  if (state === 'DRAINING') return ['info', 'leaving'];
  return state === 'ACTIVE' ? ['good', 'serving'] : ['info', state.toLowerCase()];
}

export function zonesOf({ nodes }: Health): [name: string, nodes: NodeHealth[]][] {
  const zones = [...new Set(nodes.map(({ zone }) => zone))].sort();
  return zones.map((zone) => [
    zone === '' ? 'No zone' : `Zone ${zone}`,
    nodes.filter((node) => node.zone === zone),
  ]);
}

/** One replica: filled if it leads, dashed if it does not count for the majority. */
export function replicaChip(group: GroupHealth, node: number, text: string): VNode {
  const replica = group.replicas.find((one) => one.node === node);
  const role = replica === undefined || replica.role === 'stopped' ? 'down' : replica.role;
  const isLeader = group.leader === node;
  const style = isLeader ? 'leader' : role === 'down' ? role : replica?.counts ? 'copy' : 'behind';
  const words = style === 'behind' ? `${role}, not counted: ${replica?.problem}` : role;
  return el(`span.chip.${style}`, { title: words }, text, el('span.unseen', ` ${words};`));
}

export function replicasOfNode({ groups }: Health, node: number): Markup {
  const held = groups.filter(({ nodes }) => nodes.includes(node));
  const chips = held.map((one) => replicaChip(one, node, one.group === 0 ? 'M' : `${one.group}`));
  return el('span.chips', chips.length === 0 ? el('span.muted', 'none') : chips);
}

export function chipLegend(): VNode {
  const styles = { leader: 'leader', copy: 'follower', behind: 'not counted', down: 'down' };
  return el(
    'span.key',
    Object.entries(styles).map(([style, text]) => el('span', el(`span.chip.${style}`), text)),
  );
}

export function activityPanel(activities: readonly Activity[]): Markup {
  if (activities.length === 0) return null;
  const progress = ({ done, total }: Activity): Markup =>
    total !== null && total > 0 && meter(done / total, percent(done / total));
  const item = (activity: Activity): VNode => {
    const kind = badge(activity.waitsFor === null ? 'info' : 'warn', activity.kind);
    return el('li', kind, el('p', activity.sentence), progress(activity));
  };
  return panel('In progress', null, el('ul.activities', activities.map(item)));
}

/** The newest first. */
export function eventTable(events: readonly ThemisEvent[]): VNode {
  return table('Events', events.toReversed(), [
    ['Time', ({ timeMs }) => el('span.muted', moment(timeMs))],
    ['Event', ({ level, event }) => badge(eventTones[level], event)],
    ['Message', ({ message }) => message, 'wrap'],
    ['Seen by', ({ node }) => el('span.muted', node === null ? 'store' : `node ${node}`)],
  ]);
}
