/**
 * themis node: one node of a cluster, until a signal.
 *
 *   starting -> ready <-> not ready -> draining -> stopped
 *
 * The first signal lets the node transfer its leaderships, within a limit; the second exits the
 * process at once, which is as safe as any crash.
 */
import { adminApis, nodePages } from '../../../api/server/index.ts';
import { type NodeOptions, type RunningNode, readinessOf } from '../../../cluster/member/index.ts';
import type { CallFailure } from '../../../network/frames/index.ts';
import {
  type EventLevel,
  harmless,
  hostPortOf,
  messageOf,
  must,
  type ThemisEvent,
} from '../../../runtime/base/index.ts';
import { archiveOptionNames, limits } from '../../../runtime/config/index.ts';
import { isAtLeast } from '../../../runtime/events/index.ts';
import {
  alignedTimers,
  type HttpServer,
  serveHttpPages,
  type Timers,
  within,
} from '../../../runtime/io/index.ts';
import { archiveNoteName } from '../../../store/core/index.ts';
import type { CliContext } from '../common/command.ts';
import { untilSignal } from '../common/with-store.ts';
import { type Pair, renderPairs } from '../text/table.ts';
import { printable } from '../text/text-width.ts';
import { failoverOptions } from './failover-flags.ts';
import {
  keepMove,
  keepSettings,
  refuseCopyBeside,
  refuseInheritedArchive,
} from './last-settings.ts';
import { httpAddress, nodeOptions } from './options.ts';
import { type ServiceManager, serviceManager } from './service-manager.ts';

interface Observers {
  readonly report: Report;
  readonly manager: ServiceManager;
}

export async function run(context: CliContext): Promise<void> {
  const { environment, settings } = context;
  const report = reporter(context);
  const callFailed = (failure: CallFailure): void => {
    report({ event: 'call failed', level: 'warn', ...failure }, failureText(failure));
  };
  const onEvent = (event: ThemisEvent): void => reportEvent(report, event);
  const options = { ...nodeOptions(context), callFailed, onEvent };
  refuseCopyBeside(environment.fileSystem, options);
  refuseInheritedArchive(options.directory, settings);
  const address = httpAddress(context);
  const drainMs = must(settings.number('drainSeconds'), '--drain-seconds has a default') * 1000;
  const asked = untilSignal(context.signal).then(() => {
    environment.exitWithin(drainMs + 2 * limits.nodeStopMs);
    return null;
  });
  const observers = { report, manager: serviceManager(context) };
  let node: RunningNode | null = null;
  let http: HttpServer | null = null;
  try {
    // Started first, so that liveness probes pass while the node reads its log.
    if (address !== null) {
      const pages = nodePages(() => node);
      http = await serveHttpPages(address.host, address.port, pages, { awaitsApi: true });
    }
    endArchiveIfAsked(context, options);
    const started = await environment.startNode(options);
    node = started;
    const access = accessOf(options, started.address);
    // The cluster lists a member at its new address even if it never becomes ready there.
    saveOrWarn(report, () => keepMove(environment.fileSystem, options.directory, access));
    const admin = adminApis.get(started);
    if (admin !== undefined) http?.mount(admin(http.host));
    introduce(options, node, http, observers);
    const timers = alignedTimers(environment.timers, environment.clock);
    const stopWatching = watch(node, timers, observers);
    try {
      const served = node.whenReady().then(() => {
        saveOrWarn(report, () => remember(context, options, access));
        return asked;
      });
      const failure = await Promise.race([asked, node.whenStopped(), served]);
      if (failure !== null) throw failure;
    } finally {
      stopWatching();
    }
    await drain(node, drainMs, environment.timers, observers);
  } finally {
    observers.manager.stop();
    await node?.stop();
    await http?.close();
    // Unread output would keep the process alive.
    environment.exitWithin(limits.nodeStopMs);
  }
  observers.report({ event: 'stopped' }, 'Stopped.');
}

/** `startNode` refuses to go on without the archive that the folder remembers. */
function endArchiveIfAsked({ environment, settings }: CliContext, options: NodeOptions): void {
  const isAsked = settings.text('archive') === '' || settings.value('forgetSettings') === true;
  if (!isAsked || options.engine?.archive !== undefined) return;
  const path = `${options.directory}/${archiveNoteName}`;
  if (environment.fileSystem.stat(path) !== null) environment.fileSystem.unlink(path);
}

/** Saves the settings of a node that has served, so that later starts need only `--dir`. */
function remember({ environment, settings }: CliContext, options: NodeOptions, access: object) {
  const { directory, zone, leadLast, announce, engine } = options;
  keepSettings(environment.fileSystem, directory, {
    dir: directory,
    ...access,
    announce,
    ...Object.fromEntries(archiveOptionNames.map((name) => [name, engine?.[name]])),
    // The log records this too, but a new incarnation starts without a log.
    segmentBytes: engine?.segmentBytes,
    zone,
    leadLast,
    http: settings.text('http') ?? undefined,
    ...failoverOptions(settings),
    slo: settings.text('slo') || undefined,
  });
}

/** The settings that say how a node is reached. Undefined ones are not saved. */
function accessOf({ listen, advertise, certificates }: NodeOptions, address: string) {
  return {
    // For port 0, save the port that the system chose.
    listen: listen === undefined || hostPortOf(listen)?.port === 0 ? address : listen,
    advertise,
    endpoints: address,
    certs: certificates ?? undefined,
    insecure: certificates === null ? true : undefined,
  };
}

function saveOrWarn(report: Report, save: () => void): void {
  try {
    save();
  } catch (error) {
    // A node with a full disk still serves reads and deletes.
    const message = `The settings were not saved (${messageOf(error)}); give them at the next start, too.`;
    report({ event: 'settings not saved', level: 'warn', message }, `warning: ${message}`);
  }
}

function failureText({ method, peer, code, message, skipped }: CallFailure): string {
  const others = skipped === 0 ? '' : ` (and ${skipped} failures before it)`;
  const what = printable(Buffer.from(`${method} of ${peer}: ${code}: ${message}`));
  return `A call failed: ${what}${others}`;
}

function introduce(
  { directory, certificates, listen, advertise }: NodeOptions,
  { address }: RunningNode,
  http: HttpServer | null,
  { report, manager }: Observers,
): void {
  const encryption =
    certificates === null ? 'without encryption' : `mutual TLS with ${certificates}`;
  const pairs: Pair[] = [['serves', `${address}, ${encryption}`]];
  if (listen !== undefined && advertise !== undefined) pairs.push(['listens', listen]);
  const url = http === null ? null : `http://${http.host}:${http.port}`;
  if (url !== null)
    pairs.push(['http', `${url}/livez, /readyz, /metrics, /metrics/sharding, /admin/health`]);
  const text = `Node in ${directory}\n${renderPairs(pairs, Infinity, '  ').trimEnd()}`;
  report({ event: 'started', directory, address, certificates, http: url }, text);
  // Sent before the cluster is up: otherwise its first node would wait for the others forever.
  manager.notify('READY=1');
}

/** Reports changes of the node's readiness until the returned function is called. */
function watch(node: RunningNode, timers: Timers, { report, manager }: Observers): () => void {
  let reported: string | null = null;
  const look = (): void => {
    const { reasons, notes } = readinessOf(node.checks());
    const isReady = reasons.length === 0;
    const state = isReady ? 'Ready' : 'Not ready';
    const details = [...reasons, ...notes].map((one) => one.replace(/\.$/, '')).join('; ');
    const text = details === '' ? `${state}.` : `${state}${isReady ? ';' : ':'} ${details}.`;
    if (text === reported) return;
    reported = text;
    manager.notify(`STATUS=${text}`);
    const level = isReady || node.phase !== 'ready' ? 'info' : 'warn';
    report({ event: isReady ? 'ready' : 'not ready', level, reasons, notes }, text);
  };
  const timer = timers.every(limits.nodeWatchMs, look);
  // Scripts wait for the first `ready`. The passing states of a start are not worth a line each.
  const starting = timers.every(limits.nodeStartWatchMs, () => {
    if (readinessOf(node.checks()).reasons.length > 0) return;
    starting.cancel();
    look();
  });
  void node.whenReady().then(look, harmless('the command ends with the error'));
  look();
  return () => {
    timer.cancel();
    starting.cancel();
  };
}

async function drain(
  node: RunningNode,
  limitMs: number,
  timers: Timers,
  { report, manager }: Observers,
): Promise<void> {
  manager.notify('STOPPING=1', 'STATUS=Stopping.');
  if (node.phase !== 'ready' && node.phase !== 'draining') return;
  report(
    { event: 'draining', limitMs },
    'Draining: other nodes take over. A second signal stops at once.',
  );
  const drained = node.drain({ readersMs: Math.ceil(limitMs) }).then(() => true);
  const isDone = await within(timers, limitMs, drained, () => false);
  if (isDone) report({ event: 'drained' }, 'Drained.');
  else
    report(
      { event: 'drain ended', level: 'warn' },
      'Not everything was handed over, or read by clients, in time.',
    );
}

interface ReportedEvent {
  /** Stable, for programs. */
  readonly event: string;
  /** Default: `info`. */
  readonly level?: EventLevel;
  readonly [detail: string]: unknown;
}

type Report = (event: ReportedEvent, text: string) => void;

/** Output of a running node: lines for people, or one JSON object a line (`--log json`). */
function reporter({ terminal, isJson, environment, settings }: CliContext): Report {
  const least = settings.text('logLevel') as EventLevel;
  return ({ level = 'info', ...event }, text) => {
    if (!isAtLeast(level, least)) return;
    const time = new Date(environment.clock.wallMs()).toISOString();
    const line = isJson
      ? JSON.stringify({ time, level, ...event, message: event['message'] ?? text })
      : `${time.slice(0, 19)}Z ${text}`;
    terminal.log(`${line}\n`);
  };
}

const prefixes = { debug: 'debug: ', info: '', warn: 'warning: ', error: 'error: ' } as const;

function reportEvent(report: Report, recorded: ThemisEvent): void {
  const { level, event, node, message, details } = recorded;
  report({ event, level, node, message, ...details }, prefixes[level] + message);
}
