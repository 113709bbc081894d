/** themis status: the status of a store. */

import type { Themis } from '../../api/database/index.ts';
import { findCollections, unfinishedPasses } from '../../modules/collection/index.ts';
import { countText, harmless, isThemisError, plural } from '../../runtime/base/index.ts';
import { within } from '../../runtime/io/index.ts';
import { type ShardHealthReport, sumOfReports } from '../../storage/blob/index.ts';
import type {
  GroupStatus,
  Health,
  RecoveryReport,
  StoreContents,
  StoreStatus,
} from '../../store/contract/index.ts';
import { activityPairs, applicationTable, headline } from './cluster/text.ts';
import type { Answer, CliContext } from './common/command.ts';
import { exitCodes } from './common/exit-codes.ts';
import { queryStore } from './common/with-store.ts';
import { trafficText } from './slo/traffic-text.ts';
import { deviceCounts, deviceTable, sharedDriveText, surveyed } from './text/device-text.ts';
import { type Pair, renderPairs, renderTable } from './text/table.ts';
import { bytesText, durationText } from './text/units-text.ts';

interface UnfinishedPass {
  /** The application, unless the collection is one of the store itself. */
  readonly sublevel?: string;
  readonly collection: string;
  readonly pass: string;
}

interface StatusReport {
  readonly status: StoreStatus;
  readonly health: Health;
  readonly contents: StoreContents | null;
  /** The migrations, builds and drops of collections; null if they could not be read. */
  readonly unfinished: readonly UnfinishedPass[] | null;
}

/** A shard without a leader must not hold up the status that reports it. */
const definitionsWaitMs = 3_000;

export async function run(context: CliContext): Promise<Answer> {
  const [found, traffic] = await queryStore(context, (store) => {
    // The status is useful without the traffic.
    const asked = store.traffic().catch((error: unknown) => {
      if (isThemisError(error)) return null;
      throw error;
    });
    return Promise.all([reportOf(context, store), asked]);
  });
  const { status, health, contents, unfinished } = found;
  const { terminal } = context;
  const isHealthy = health.verdict !== 'failed';
  const verdict = { isHealthy, headline: health.sentence, ...health };
  const calls = traffic === null ? '' : trafficText(traffic, terminal.columns);
  return {
    value: { health: verdict, status, contents, unfinished, traffic },
    text: `${headline(health, terminal)}\n\n${statusText(context, found)}${calls}`,
    exitCode: isHealthy ? exitCodes.ok : exitCodes.unhealthy,
  };
}

async function reportOf(context: CliContext, store: Themis): Promise<StatusReport> {
  await surveyed(store);
  // Runs first, so that the health report includes any damage that counting finds.
  const contents = (await store.contents().catch(harmless('health reports the cause'))) ?? null;
  const reading = unfinishedIn(store).catch(harmless('health reports the cause'));
  const unfinished = (await within(context.environment.timers, definitionsWaitMs, reading)) ?? null;
  return { status: await store.info(), health: await store.health(), contents, unfinished };
}

async function unfinishedIn(store: Themis): Promise<StatusReport['unfinished']> {
  return (await findCollections(store)).flatMap(({ application, name, definition }) => {
    const sublevel = application === '' ? {} : { sublevel: application };
    return unfinishedPasses(definition).map((pass) => ({ ...sublevel, collection: name, pass }));
  });
}

function statusText(context: CliContext, report: StatusReport): string {
  const { status, health, contents, unfinished } = report;
  const { style, columns } = context.terminal;
  const { location, committedIndex, snapshotIndex, groups } = status;
  const behind = committedIndex - status.appliedIndex;
  const snapshot = snapshotIndex === 0 ? 'none yet' : `of record ${countText(snapshotIndex)}`;
  const pairs: Pair[] = [
    // A cluster has no single folder: each node opened its own.
    ...(location === '' ? [] : [['folder', location] as const]),
    ['contents', contents === null ? 'unknown' : contentsText(contents)],
    ...historyPairs(contents),
    ['durability', `${status.durability} (${status.syncMode})`],
    ['log', `${plural(committedIndex, 'record')}, ${countText(behind)} not applied yet`],
    ['snapshot', snapshot],
    ['open reads', openText(status.oldestSnapshot)],
  ];
  if (location !== '') {
    pairs.push(['last open', recoveryText(status.recovery).replaceAll(`${location}/`, '')]);
  }
  const { devices, shards, caveats } = health;
  pairs.push(...activityPairs(health));
  for (const { sublevel, collection, pass } of unfinished ?? []) {
    pairs.push(['unfinished', `${collection}${sublevel ? ` of ${sublevel}` : ''}: ${pass}`]);
  }
  const further = health.findings.filter((finding) => !health.causes.includes(finding));
  pairs.push(...further.map((finding): Pair => ['finding', finding]));
  pairs.push(...caveats.map((caveat): Pair => ['caveat', caveat]));
  if (groups !== undefined) {
    if (shards.length > 0) pairs.push(['large values', shardText(sumOfReports(shards))]);
    return [renderPairs(pairs, columns), groupTable(groups), ...applicationTable(health)].join(
      '\n',
    );
  }
  const rules = Object.entries(status.redundancyByPrefix).map((rule) => rule.join(' '));
  pairs.push(
    ['redundancy', [status.redundancy, ...rules].join(', ')],
    ...shards.map((report): Pair => ['large values', shardText(report)]),
    ['devices', devices.length === 0 ? 'none yet' : deviceCounts(devices)],
  );
  const note = sharedDriveText(context.environment.fileSystem, devices);
  if (note !== null) pairs.push(['note', note]);
  const table = devices.length === 0 ? '' : `\n${deviceTable(devices, style)}`;
  return `${renderPairs(pairs, columns)}${table}`;
}

/** `oldest` is null if nothing is open. */
function openText(oldest: StoreStatus['oldestSnapshot'] | undefined): string {
  if (oldest === null || oldest === undefined) return 'none';
  const { kind, client, ageMs } = oldest;
  const whose = client === undefined ? '' : ` of ${client}`;
  return `the oldest is the ${kind}${whose}, for ${durationText(ageMs)}`;
}

function contentsText(contents: StoreContents): string {
  const { keys, isExact, diskBytes, largeValues, largeBytes } = contents;
  // A cluster counts only its state's files; new entries are still in memory and the log.
  const space = diskBytes === 0 ? '' : ` on ${bytesText(diskBytes)} of disk`;
  const count = `${isExact ? '' : 'about '}${plural(keys, 'key')}${space}`;
  if (largeValues === 0) return count;
  return `${count}; ${plural(largeValues, 'large value')}, ${bytesText(largeBytes)} on devices`;
}

function historyPairs(contents: StoreContents | null): Pair[] {
  if (contents === null || contents.historyBytes === 0) return [];
  const size = bytesText(contents.historyBytes);
  return [['history', `${size} of that disk space, for watches; snapshotLogBytes shortens it`]];
}

function recoveryText(report: RecoveryReport): string {
  const { durationMs, logRecords, tornTail, rebuilt, damages, setAside } = report;
  const parts = [`${durationText(durationMs)}, ${plural(logRecords, 'record')} read`];
  if (tornTail !== null) parts.push(`${bytesText(tornTail.bytes)} of a torn write cut off`);
  if (rebuilt !== null) parts.push(`state: ${rebuilt.why}; rebuilt from ${rebuilt.from}`);
  return [...parts, ...damages, ...setAside.map((path) => `damaged file moved to ${path}`)].join(
    '; ',
  );
}

/** `REBUILDING: 34 of 1,204 lack fragments`. The count is that of the last survey. */
function shardText(report: ShardHealthReport): string {
  const { status, documentsScanned, documentsDegraded, documentsUnrecoverable } = report;
  const of = `of ${countText(documentsScanned)}`;
  const parts: string[] = [];
  if (documentsDegraded > 0) parts.push(`${countText(documentsDegraded)} ${of} lack fragments`);
  if (documentsUnrecoverable > 0) {
    parts.push(`${countText(documentsUnrecoverable)} ${of} are unreadable`);
  }
  return `${status}: ${parts.length === 0 ? 'all are whole' : parts.join(', ')}`;
}

/** One row a replica. */
function groupTable(groups: readonly GroupStatus[]): string {
  const rows = groups.flatMap(({ group, replicas }) =>
    replicas.map(({ node, role, applied, lag }) => {
      const name = group === 0 ? 'metadata' : `shard ${group}`;
      return [name, String(node), role, countText(applied), countText(lag)];
    }),
  );
  const columns = ['Group', '>Node', 'Role', '>Applied', '>Behind'];
  return renderTable(columns, rows);
}
