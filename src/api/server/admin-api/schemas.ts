/**
 * The answers of the admin API as JSON Schema. An answer has exactly the fields of its schema,
 * renamed to snake case, so the description cannot drift from the answers.
 */
import { eventLevels } from '../../../runtime/base/index.ts';

export interface Schema {
  readonly type: string | readonly string[];
  readonly description?: string;
  readonly enum?: readonly (string | null)[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean;
}

export const text: Schema = { type: 'string' };
export const whole: Schema = { type: 'integer' };
const number: Schema = { type: 'number' };
const flag: Schema = { type: 'boolean' };
const timeMs: Schema = { type: 'integer', description: 'Milliseconds since 1970.' };

export const oneOf = (...values: readonly string[]): Schema => ({ type: 'string', enum: values });
const listOf = (items: Schema): Schema => ({ type: 'array', items });
const orNull = (schema: Schema): Schema => {
  const values = schema.enum === undefined ? {} : { enum: [...schema.enum, null] };
  return { ...schema, ...values, type: [String(schema.type), 'null'] };
};

function object(properties: Record<string, Schema>, optional: readonly string[] = []): Schema {
  const required = Object.keys(properties).filter((name) => !optional.includes(name));
  return { type: 'object', properties, required };
}

/** The fields of `value` that the schema names; `job_id` is read from `jobId`. */
export function shaped(schema: Schema, value: unknown): unknown {
  const { items, properties } = schema;
  if (items !== undefined && Array.isArray(value)) return value.map((one) => shaped(items, one));
  if (properties === undefined || typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(properties).map(([name, inner]) => {
    const source = name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
    return [name, shaped(inner, Reflect.get(value, source))];
  });
  return Object.fromEntries(entries);
}

const verdict = oneOf('healthy', 'degraded', 'failed');
const repairStatus = oneOf('healthy', 'degraded', 'rebuilding', 'failed');

const activity = object({
  kind: oneOf('catch-up', 'move', 'leave', 'drain', 'split', 'repair'),
  node: orNull(whole),
  shard: orNull(whole),
  done: whole,
  total: orNull(whole),
  unit: text,
  waits_for: orNull(text),
  sentence: text,
});

const shardRepair = object(
  {
    shard_id: text,
    status: repairStatus,
    documents_scanned: whole,
    documents_healthy: whole,
    documents_degraded: whole,
    documents_unrecoverable: whole,
    last_error: text,
  },
  ['last_error'],
);

export const healthSchema = object({
  status: verdict,
  sentence: text,
  may_fail: { ...whole, description: 'Nodes that may fail while all data stays available.' },
  findings: listOf(text),
  caveats: listOf(text),
  activities: listOf(activity),
  repair: {
    ...object({
      status: verdict,
      engine_running: flag,
      total_scans: whole,
      repairs_attempted: whole,
      repairs_successful: whole,
      repairs_failed: whole,
      avg_repair_ms: number,
      shards: listOf(shardRepair),
    }),
    description: 'Large values. The shards are those of the cluster; the counts are of this node.',
  },
});

const node = object({
  node: whole,
  incarnation: whole,
  address: text,
  zone: text,
  state: oneOf('joining', 'active', 'leaving', 'lost', 'spare', 'fenced'),
  version: orNull(text),
  condition: oneOf(
    'ok',
    'silent',
    'starting',
    'expired',
    'not storing',
    'cut off',
    'damaged',
    'behind',
    'draining',
  ),
  why: text,
  leads: listOf(whole),
  holds: listOf(whole),
  why_not_stop: { ...orNull(text), description: 'Null if the node may stop now.' },
});

export const topologySchema = object({ cluster_id: text, node: whole, nodes: listOf(node) });

const replica = object({
  node: whole,
  role: oneOf('leader', 'candidate', 'follower', 'learner', 'stopped'),
  applied: whole,
  lag: whole,
  is_voter: flag,
  counts: flag,
  problem: orNull(oneOf('silent', 'copying', 'cut off', 'behind', 'not storing', 'expired')),
});

export const shardsSchema = object({
  shards: listOf(
    object({
      shard_id: { ...text, description: '"0" is the metadata shard.' },
      leader: orNull(whole),
      nodes: listOf(whole),
      slots: whole,
      committed: whole,
      is_readable: flag,
      is_writable: flag,
      may_fail: { ...whole, description: 'Negative while replicas of a majority are missing.' },
      replicas: listOf(replica),
    }),
  ),
});

export const transactionsSchema = object({
  transactions: listOf(
    object({
      id: text,
      protocol: text,
      state: oneOf('preparing', 'prepared', 'committed'),
      home: whole,
      shards: listOf(whole),
      age_ms: number,
      waiting: whole,
    }),
  ),
  missing_shards: { ...listOf(whole), description: 'Did not answer, so the list is incomplete.' },
});

export const sagasSchema = object({
  sagas: listOf(
    object({
      id: text,
      name: text,
      state: text,
      step: orNull(text),
      failures: whole,
      error: orNull(text),
      begun_ms: number,
    }),
  ),
  is_truncated: flag,
});

export const eventsSchema = object({
  events: listOf(
    object({
      time_ms: timeMs,
      level: oneOf(...eventLevels),
      event: text,
      node: orNull(whole),
      message: text,
      details: { type: 'object' },
    }),
  ),
  missing: { ...listOf(object({ node: whole, why: text })), description: 'Nodes that gave none.' },
});

const shardOfJob: Schema = { ...text, description: 'Empty for all shards.' };

export const queuedSchema = object({ job_id: text, status: oneOf('queued'), shard_id: shardOfJob });

export const jobSchema = object({
  job_id: text,
  status: oneOf('queued', 'running', 'completed', 'failed'),
  shard_id: shardOfJob,
  is_full_scan: flag,
  submitted_at: timeMs,
  completed_at: orNull(timeMs),
  documents_total: whole,
  documents_scanned: whole,
  documents_repaired: whole,
  documents_failed: whole,
  eta_seconds: orNull(number),
  completed: flag,
  success: flag,
  error_message: orNull(text),
});

export const repairBodySchema: Schema = {
  ...object({ shard_id: { type: ['string', 'integer'], description: 'Absent: all shards.' } }, [
    'shard_id',
  ]),
  additionalProperties: false,
};

export const errorSchema = object({ success: flag, error: object({ code: text, message: text }) });
