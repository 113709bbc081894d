/**
 * Checks a closed store with the code that opens it, over a file system that drops all changes.
 * The findings are those of the next open. Nothing on the disk changes, except for the lock that
 * is held meanwhile.
 *
 *   identity    both copies, format, permissions
 *   superblock  its four copies
 *   log         every record of every segment: torn tail, repairs, damage
 *   snapshots   every byte
 *   state       every block of LevelDB
 *   devices     their table, their identities, every fragment
 *
 * A node has snapshots and a state for each shard. In a store with replicas, each node's folder is
 * looked at, and first whether it belongs there: not another one's, and not an older copy.
 */

import {
  absenceOf,
  findCluster,
  nodeFolder,
  surveyReplicas,
} from '../../../cluster/member/index.ts';
import { readNodeFile, shardFolder } from '../../../cluster/replica/index.ts';
import { codeOf, countText, messageOf, must, plural } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  alignedBytes,
  type FileSystem,
  seededRandom,
  unchangedFiles,
  unlessRejected,
  withHandle,
} from '../../../runtime/io/index.ts';
import { type LoadedKernel, loadKernel } from '../../../runtime/kernel/index.ts';
import { auditLevelDb } from '../../../storage/tables/index.ts';
import {
  type Identity,
  type LogIdentity,
  readSuperblock,
  recoverLog,
  segmentBytesOf,
} from '../../../storage/wal/index.ts';
import {
  acquireFolderLock,
  acquireReadLock,
  decisionAt,
  type FolderLock,
  findSnapshots,
  findState,
  inspectFolder,
  migrateInMemory,
  openFolder,
} from '../../../store/core/index.ts';
import type { CliContext } from '../common/command.ts';
import { kindOfFolder } from '../common/with-store.ts';
import { bytesText } from '../text/units-text.ts';
import { checkDevices } from './device-checks.ts';
import { type Finding, fail, good, warn } from './finding.ts';

/** Blocks the event loop, so from here on a signal exits the process at once. */
export async function examineFolder(context: CliContext, folder: string): Promise<Finding[]> {
  const { fileSystem, exitOnSignal } = context.environment;
  exitOnSignal();
  const found = inspectFolder(fileSystem, folder);
  if (found.kind === 'unreadable') throw found.error;
  if (decisionAt('doctor', found) === 'use') {
    const isCluster = found.kind === 'replicas' || found.kind === 'store and replicas';
    return [good('folder', folder), ...(await checkFolder(context, folder, isCluster))];
  }
  const kind = kindOfFolder(fileSystem, folder);
  if (kind === 'directory') {
    const advice = 'this is no store of Themis; check --dir';
    return [good('folder', folder), fail('identity', 'there is none', advice)];
  }
  const what = kind === null ? 'does not exist' : 'is not a folder';
  return [fail('folder', `${folder} ${what}`, 'check --dir; themis put creates a store')];
}

async function checkFolder(
  context: CliContext,
  folder: string,
  isCluster: boolean,
): Promise<Finding[]> {
  try {
    const force = context.settings.text('kernel') ?? undefined;
    const lock = await lockToLook(folder, force);
    try {
      const migrated = new Map<string, Uint8Array | null>();
      const files = unchangedFiles(context.environment.fileSystem, migrated);
      migrateInMemory(files, folder, migrated);
      const check = { context, folder, files, kernel: loadKernel({ force }) };
      const findings = isCluster ? checkCluster(check) : checkClosed(check);
      return [good('lock', 'nobody has it open'), ...findings];
    } finally {
      await lock.release();
    }
  } catch (error) {
    if (codeOf(error) !== 'LEVEL_LOCKED') throw error;
    return [await checkInUse(context, folder)];
  }
}

/** A read-only disk allows a shared lock only. */
async function lockToLook(folder: string, kernel: string | undefined): Promise<FolderLock> {
  const lock = await unlessRejected(acquireFolderLock(folder, kernel), 'THEMIS_IO');
  return lock ?? acquireReadLock(folder, kernel);
}

/** The files of an open store keep changing, so this queries its process instead. */
async function checkInUse({ environment }: CliContext, folder: string): Promise<Finding> {
  try {
    const store = await environment.attachStore(folder);
    if (typeof store === 'string')
      return warn('store', 'another process has it open', 'close it there');
    const { verdict, findings } = await withHandle(store, (opened) => opened.health());
    const text = `another process has it open, and says that it is ${verdict}`;
    if (verdict === 'healthy') return good('store', text);
    const advice = 'see themis status';
    return (verdict === 'failed' ? fail : warn)('store', `${text}: ${findings.join(' ')}`, advice);
  } catch (error) {
    return warn('store', messageOf(error), 'close it there and ask again');
  }
}

interface Check {
  readonly context: CliContext;
  readonly folder: string;
  readonly files: FileSystem;
  readonly kernel: LoadedKernel;
}

const missingAdvice = {
  lost: 'with a majority left, the next open lets it rejoin',
  away: 'with a majority left, the store opens without it; repair or mount its drive',
};

/** Whether each node can take part, and whether enough of them can. */
function checkCluster(check: Check): Finding[] {
  const { folder, files, kernel } = check;
  const ports = { fileSystem: files, kernel: kernel.kernel };
  const findings: Finding[] = [];
  const cluster = attempt('cluster', () => {
    const { manifest } = must(findCluster(ports, folder), 'a cluster lies there');
    const { nodes, groups } = manifest;
    const { present, missing } = surveyReplicas(ports, folder, manifest);
    const left = present.length;
    for (let node = 1; node <= nodes; node++) {
      const topic = `node ${node}`;
      const gone = missing.find((one) => one.node === node);
      if (gone === undefined) {
        findings.push(good(topic, 'its folder is the newest'));
        const own = { ...check, folder: nodeFolder(folder, node) };
        findings.push(...named(topic, checkClosed(own, groups)));
      } else findings.push(fail(topic, gone.why, missingAdvice[gone.kind]));
    }
    const text = `${left} of ${nodes} nodes have their folders, ${plural(groups - 1, 'shard')}`;
    if (absenceOf(left, missing) === 'minority') return good('cluster', text);
    const advice = 'put the newest folders back; --recovery unsafe-recover goes on without them';
    return fail('cluster', `${text}: a majority is lost`, advice);
  });
  return [cluster, ...findings];
}

/** Reports only problems, because a node may have many shards. */
function checkShards(check: Check, identity: Identity, expected: number): Finding[] {
  const { files, folder } = check;
  const names = files.stat(`${folder}/shards`) === null ? [] : files.list(`${folder}/shards`);
  const found = names.flatMap((name) => /^group-(\d+)$/.exec(name)?.slice(1).map(Number) ?? []);
  const groups = [...new Set([...found, ...Array(expected).keys()])];
  const problems = groups
    .sort((a, b) => a - b)
    .flatMap((group) => {
      const findings = checkState({ ...check, folder: shardFolder(folder, group) }, identity);
      return named(`group ${group}`, findings).filter(({ verdict }) => verdict !== 'OK');
    });
  if (problems.length > 0) return problems;
  return [good('shards', `the states and snapshots of ${plural(groups.length, 'group')}`)];
}

function named(whose: string, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, topic: `${whose} ${finding.topic}` }));
}

/** `groups`: the number of groups that a node must have, even if their folders are missing. */
function checkClosed(check: Check, groups = 0): Finding[] {
  const { folder, files, kernel } = check;
  const { clock } = check.context.environment;
  const ports = { fileSystem: files, clock, random: seededRandom(0), kernel };
  const options = { location: folder, createIfMissing: false, errorIfExists: false };
  const identity = attempt('identity', () => openFolder(ports, options));
  if ('verdict' in identity) return [identity];
  const since = new Date(identity.createdMs).toISOString().slice(0, 10);
  return [
    copiesFinding('identity', identity.repaired, `created ${since}`),
    checkLog(check, identity),
    inspectFolder(files, folder).kind === 'node'
      ? [nodeFileFinding(check), attempt('shards', () => checkShards(check, identity, groups))]
      : checkState(check, identity),
    attempt('devices', () => checkDevices({ files, folder, kernel: kernel.kernel })),
  ].flat(2);
}

function nodeFileFinding({ files, folder, kernel }: Check): Finding {
  return attempt('membership', () => {
    const membership = readNodeFile({ fileSystem: files, kernel: kernel.kernel }, folder);
    if (membership !== null) return good('membership', `of node ${membership.self.node}`);
    return fail('membership', 'the file node is damaged', 'the node has to rejoin its cluster');
  });
}

function checkLog(check: Check, identity: Identity): Finding[] {
  const { folder, files, kernel } = check;
  let [incarnation, reachedPosition] = [0, 0];
  const superblock = attempt('superblock', () => {
    const found = readSuperblock(files, `${folder}/superblock`, kernel.kernel, identity);
    if (found.kind === 'absent') return missingSuperblock(files, folder);
    incarnation = found.superblock.incarnation;
    reachedPosition = found.superblock.logPosition;
    const start = `start ${countText(found.superblock.sequence)}`;
    return copiesFinding('superblock', found.repaired, start);
  });
  const log =
    superblock.verdict === 'FAIL'
      ? warn('log', 'not checked', 'it can be read only with its superblock')
      : attempt('log', () => logFinding(check, { ...identity, incarnation }, reachedPosition));
  return [superblock, log];
}

function checkState(check: Check, identity: Identity): Finding[] {
  return [
    attempt('snapshots', () => snapshotsFinding(check, identity)),
    attempt('state', () => stateFinding(check)),
  ];
}

/** Turns the error of a check into its finding, so that the other checks still run. */
function attempt<T>(topic: string, work: () => T): T | Finding {
  try {
    return work();
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined || code === 'THEMIS_ASSERTION') throw error;
    return fail(topic, `${code}: ${messageOf(error)}`, 'the store does not open like this');
  }
}

function copiesFinding(topic: string, repaired: number, text: string): Finding {
  if (repaired === 0) return good(topic, `all copies are equal; ${text}`);
  const what = `${plural(repaired, 'copy', 'copies')} damaged or old; ${text}`;
  return warn(topic, what, 'the next open repairs it from the others');
}

function missingSuperblock(files: FileSystem, folder: string): Finding {
  const hasLog = files.list(`${folder}/log`).some((name) => name.endsWith('.wal'));
  if (!hasLog) return good('superblock', 'none yet: the store was never started');
  return fail('superblock', 'it is missing, and there is a log', 'restore it from a backup');
}

function logFinding(
  check: Check,
  { clusterId, nodeId, incarnation }: LogIdentity,
  reachedPosition: number,
): Finding {
  const { context, folder, files, kernel } = check;
  const segmentBytes = context.settings.number('segmentBytes');
  const hasLog = files.list(`${folder}/log`).some((name) => name.endsWith('.wal'));
  if (!hasLog && reachedPosition === 0) return good('log', 'empty');
  if (!hasLog) return fail('log', 'its files are missing', 'put them back, or restore a backup');
  const { damages, torn, repaired, records, bytes } = recoverLog({
    fileSystem: files,
    directory: folder,
    kernel: kernel.kernel,
    segmentBytes: segmentBytes ?? segmentBytesOf(files, folder, kernel.kernel),
    ballastBytes: 0,
    identity: { clusterId, nodeId, incarnation },
    reachedPosition,
    staging: alignedBytes(limits.commandBytesMax + limits.batchBytesMax + 64 * 1024),
    onRecord: () => undefined,
  });
  const text = `${plural(records, 'record')}, ${bytesText(bytes)}`;
  const first = damages[0];
  if (first !== undefined) {
    const more = damages.length === 1 ? '' : ` (and ${damages.length - 1} more)`;
    const where = `${first.file} at ${first.offset}: ${first.what}${more}`;
    const advice =
      'the store opens only if its state holds these records already; otherwise restore a ' +
      'backup, or discard the damaged writes with --recovery accept-loss';
    return fail('log', `${text}; damaged: ${where}`, advice);
  }
  if (torn !== null) {
    const what = `${text}; a torn write of ${bytesText(torn.bytes)} at the end of ${torn.file}`;
    return warn('log', what, 'never acknowledged; the next open cuts it and keeps it aside');
  }
  if (repaired.length === 0) return good('log', text);
  const what = `${text}; ${plural(repaired.length, 'block')} damaged whose content is known`;
  return warn('log', what, 'the next open rewrites them');
}

function snapshotsFinding(check: Check, identity: Identity): Finding {
  const { folder, files, kernel } = check;
  if (files.stat(`${folder}/snapshots`) === null) return good('snapshots', 'none yet');
  const deps = { fileSystem: files, kernel: kernel.kernel };
  const { snapshots, setAside } = findSnapshots({ directory: folder, identity }, deps, 'full');
  const newest = snapshots[0]?.index;
  const text =
    newest === undefined
      ? 'none yet'
      : `${plural(snapshots.length, 'snapshot')}, the newest of record ${countText(newest)}`;
  const first = setAside[0];
  if (first === undefined) return good('snapshots', text);
  const advice = 'the next open moves it aside and uses another one or the log; check the disk';
  return fail('snapshots', `${text}; damaged: ${first.why}`, advice);
}

function stateFinding({ files, folder, kernel }: Check): Finding {
  const audit = auditLevelDb(files, findState(files, folder), kernel.kernel);
  switch (audit.kind) {
    case 'absent':
      return warn('state', 'there is none', 'the next open rebuilds it from snapshot and log');
    case 'sound':
      return good('state', `${plural(audit.files, 'file')}, ${bytesText(audit.bytes)}`);
    case 'damaged': {
      const text = `damaged: ${audit.file} at ${audit.offset}: ${audit.why}`;
      const advice =
        'an open store repairs it if parity, or snapshot and log, suffice; check the disk';
      return fail('state', text, advice);
    }
  }
}
