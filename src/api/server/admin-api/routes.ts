/** The calls of the admin API, as data: the server and the OpenAPI document are made from them. */

import { nodeStateText } from '../../../protocols/metadata/index.ts';
import { type EventLevel, eventLevels, invalid } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { checkEventQuery } from '../../../runtime/events/index.ts';
import { sumOfReports } from '../../../storage/blob/index.ts';
import type { GroupHealth, Health } from '../../../store/contract/index.ts';
import type { AdminJobs } from './admin-jobs.ts';
import type { AdminNode } from './admin-node.ts';
import * as schemas from './schemas.ts';

export interface AdminCall {
  readonly node: AdminNode;
  readonly jobs: AdminJobs;
  readonly caller: string;
  /** The part of the path in place of `{id}`. */
  readonly id: string;
  readonly query: URLSearchParams;
  readonly body: Readonly<Record<string, unknown>>;
}

/** The roles that a route needs are in rpc/method-rights.ts, under `<method> <path>`. */
export interface AdminRoute {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly name: string;
  readonly summary: string;
  readonly query?: Readonly<Record<string, schemas.Schema>>;
  readonly body?: schemas.Schema;
  readonly answer: schemas.Schema;
  run(call: AdminCall): Promise<object>;
}

export const adminRoutes: readonly AdminRoute[] = [
  {
    method: 'GET',
    path: '/admin/health',
    name: 'getHealth',
    summary: 'The verdict on the cluster, work in progress, and the repair status of each shard.',
    answer: schemas.healthSchema,
    run: async ({ node }) => {
      const health = await node.health();
      return { ...health, status: health.verdict, repair: repairOf(health, node) };
    },
  },
  {
    method: 'GET',
    path: '/admin/topology',
    name: 'getTopology',
    summary: 'The nodes, their condition, and whether each may stop.',
    answer: schemas.topologySchema,
    run: async ({ node }) => {
      const { nodes } = await node.health();
      return {
        ...node.identity(),
        nodes: nodes.map((one) => ({ ...one, state: nodeStateText(one) })),
      };
    },
  },
  {
    method: 'GET',
    path: '/admin/shards',
    name: 'listShards',
    summary: 'The shards with their leaders and replicas.',
    answer: schemas.shardsSchema,
    run: async ({ node }) => {
      const { groups } = await node.health();
      return { shards: groups.map((one) => ({ ...one, shardId: `${one.group}` })) };
    },
  },
  {
    method: 'GET',
    path: '/admin/transactions',
    name: 'listTransactions',
    summary: 'Unfinished transactions over several shards, the oldest first.',
    answer: schemas.transactionsSchema,
    run: async ({ node }) => {
      const transactions = await node.transactions();
      return { transactions, missingShards: transactions.missingShards };
    },
  },
  {
    method: 'GET',
    path: '/admin/sagas',
    name: 'listSagas',
    summary: `Unfinished sagas, ${limits.adminSagasMax} at most.`,
    answer: schemas.sagasSchema,
    run: async ({ node }) => {
      const sagas = await node.sagas(limits.adminSagasMax + 1);
      const isTruncated = sagas.length > limits.adminSagasMax;
      return { sagas: sagas.slice(0, limits.adminSagasMax), isTruncated };
    },
  },
  {
    method: 'GET',
    path: '/admin/events',
    name: 'listEvents',
    summary: 'Recent events of all nodes that answer, the oldest first.',
    query: { since_ms: schemas.whole, level: schemas.oneOf(...eventLevels), limit: schemas.whole },
    answer: schemas.eventsSchema,
    run: ({ node, query }) => {
      const level = (query.get('level') ?? undefined) as EventLevel | undefined;
      const [sinceMs, limit] = [wholeIn(query, 'since_ms'), wholeIn(query, 'limit')];
      return node.events(checkEventQuery({ sinceMs, level, limit }));
    },
  },
  {
    method: 'POST',
    path: '/admin/repair',
    name: 'startRepair',
    summary: 'Starts a job that rebuilds the missing fragments of large values.',
    body: schemas.repairBodySchema,
    answer: schemas.queuedSchema,
    run: async (call) => call.jobs.start('survey', shardIn(call), call.caller),
  },
  {
    method: 'POST',
    path: '/admin/repair/scan',
    name: 'startScan',
    summary: 'Starts a job that reads and verifies every fragment, and rebuilds damaged ones.',
    body: schemas.repairBodySchema,
    answer: schemas.queuedSchema,
    run: async (call) => call.jobs.start('scrub', shardIn(call), call.caller),
  },
  {
    method: 'GET',
    path: '/admin/repair/{id}',
    name: 'getRepair',
    summary: 'The progress of a job that this node started.',
    answer: schemas.jobSchema,
    run: async ({ jobs, id }) => jobs.get(id),
  },
];

function repairOf(health: Health, node: AdminNode): object {
  const shardOf = ({ group, isReadable }: GroupHealth) => {
    const shardId = `${group}`;
    const report = health.shards.find((one) => one.shardId === shardId) ?? sumOfReports([]);
    const lastError = isReadable ? (report.lastError ?? undefined) : 'The shard has no majority.';
    const status = isReadable ? report.status.toLowerCase() : 'failed';
    return { ...report, shardId, status, lastError };
  };
  const shards = health.groups.filter(({ slots }) => slots > 0).map(shardOf);
  const isSome = (status: string): boolean => shards.some((one) => one.status === status);
  const unlessFailed = isSome('degraded') || isSome('rebuilding') ? 'degraded' : 'healthy';
  const { scans, attempts, successes, failures, seconds } = node.repairCounts();
  const own = health.nodes.find((one) => one.node === node.identity().node);
  return {
    status: isSome('failed') ? 'failed' : unlessFailed,
    engineRunning: own !== undefined && own.condition !== 'starting',
    totalScans: scans,
    repairsAttempted: attempts,
    repairsSuccessful: successes,
    repairsFailed: failures,
    avgRepairMs: successes === 0 ? 0 : (1000 * seconds) / successes,
    shards,
  };
}

/** Undefined for all shards. Throws THEMIS_CONFIG_INVALID. */
function shardIn({ body, node }: AdminCall): number | undefined {
  const { shard_id: given = '' } = body;
  if (given === '') return undefined;
  const shards = node.shards();
  const shard = shards.find((one) => given === one || given === `${one}`);
  if (shard !== undefined) return shard;
  throw invalid(`shard_id is ${JSON.stringify(given)}; the shards are ${shards.join(', ')}.`);
}

function wholeIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw invalid(`${name} is ${JSON.stringify(text)}; it must be a whole number.`);
}
