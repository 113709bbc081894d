/** The findings of `health` as data: a kind, its subject and its facts. This file words them. */
import { groupBy } from '../../runtime/base/index.js';
import type { DeviceStatus, ReportedFinding } from '../contract/index.js';
import { capitalized, groupsName, named } from './words.js';

type Numbers = readonly number[];

/** A condition of one node; the kinds are those of NodeHealth. */
export type NodeFinding = { readonly node: number } & Readonly<
  | { kind: 'silent'; isEmbedded: boolean; reason: string }
  | { kind: 'starting' | 'not storing'; reason: string }
  | { kind: 'cut off' | 'behind'; groups: Numbers }
  | { kind: 'expired' }
>;

export type HealthFinding = Readonly<
  | ReportedFinding
  | NodeFinding
  | { kind: 'all silent'; nodes: Numbers; isEmbedded: boolean }
  | { kind: 'unreadable' | 'unwritable' | 'replicas missing'; groups: Numbers }
  | { kind: 'too few nodes'; count: number; wanted: number }
  | { kind: 'unequal logs'; sizes: readonly { node: number; bytes: number }[] }
  | ({ kind: 'device' } & DeviceStatus)
  | { kind: 'values lost'; count: number }
  | { kind: 'values degraded'; count: number; redundancyLeft: number | null }
  | { kind: 'keys in events' }
>;

export function asFinding(text: string): ReportedFinding {
  return { kind: 'sentence', text };
}

/** Joins the problems that nodes share, so that one cause hides no other. */
export function joinShared(findings: readonly HealthFinding[]): HealthFinding[] {
  const groups = groupBy(findings, (one) => (one.kind === 'shared' ? one.problem : one));
  return [...groups].map(([key, same]) => {
    if (typeof key !== 'string') return key;
    const nodes = same.flatMap((one) => (one.kind === 'shared' ? one.nodes : []));
    return { kind: 'shared', nodes: [...new Set(nodes)], problem: key };
  });
}

export function findingSentence(one: HealthFinding): string {
  switch (one.kind) {
    case 'sentence':
      return one.text;
    case 'shared':
      return `${named('Node', one.nodes)}: ${one.problem}`;
    case 'silent':
      return `${silence([one.node], one.isEmbedded)}: ${one.reason}`;
    case 'all silent':
      return `${silence(one.nodes, one.isEmbedded)}.`;
    case 'starting':
      return `Node ${one.node} does not serve yet: ${one.reason}.`;
    case 'not storing':
      return `Node ${one.node}: ${one.reason}.`;
    case 'cut off':
      return `Node ${one.node} is cut off from the leader of ${groupsName(one.groups)}.`;
    case 'behind':
      return `Node ${one.node} has not caught up in ${groupsName(one.groups)}.`;
    case 'expired':
      return `The certificate of node ${one.node} has expired.`;
    case 'unreadable':
      return `${capitalized(groupsName(one.groups))} cannot be read or written.`;
    case 'unwritable':
      return `${capitalized(groupsName(one.groups))} cannot be written.`;
    case 'replicas missing':
      return `Not all replicas of ${groupsName(one.groups)} are in place yet.`;
    case 'too few nodes':
      return (
        `${one.wanted} replicas need ${one.wanted} nodes, and the cluster has ${one.count}: add ` +
        'nodes, or run themis cluster replicas 3.'
      );
    case 'unequal logs': {
      const sizes = one.sizes.map(({ node, bytes }) => `node ${node}: ${bytes}`).join(', ');
      return (
        `The nodes have unequal segmentBytes (${sizes}), and a long write ends those that it ` +
        'does not fit. Empty the folder of each odd one in turn, and start it with the common size.'
      );
    }
    case 'device':
      return `Device ${one.number} (${one.path}, ${one.role}) is ${one.state}: ${one.why}.`;
    case 'values lost':
      return `${values(one.count, 'has', 'have')} lost too many fragments.`;
    case 'values degraded': {
      const many = one.redundancyLeft === 0 ? 'some' : 'each';
      const left = `${one.count === 1 ? 'it' : many} can lose ${one.redundancyLeft || 'no'} more`;
      return `${values(one.count, 'lacks', 'lack')} fragments; ${left}.`;
    }
    case 'keys in events':
      // The verdict of a cluster is shown to callers without a role, and its events are not.
      return 'The events name the keys: themis cluster events --level error.';
  }
}

function silence(nodes: Numbers, isEmbedded: boolean): string {
  const verb = `${nodes.length === 1 ? 'does' : 'do'} not ${isEmbedded ? 'run' : 'answer'}`;
  return `${named('Node', nodes)} ${verb}`;
}

function values(count: number, singular: string, plural: string): string {
  return count === 1 ? `1 large value ${singular}` : `${count} large values ${plural}`;
}
