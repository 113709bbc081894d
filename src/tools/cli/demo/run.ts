/**
 * themis demo: real files, real crashes, real damage, every byte compared.
 *
 * It works in a temporary folder, removed at the end however the demo ends, unless --keep or --dir
 * says otherwise. It damages files on purpose, so it never starts in a folder with content.
 */
import { dirname, join } from 'node:path';
import { must, usageError } from '../../../runtime/base/index.ts';
import { type FileSystem, packageFolder } from '../../../runtime/io/index.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { exitCodeOf, exitCodes } from '../common/exit-codes.ts';
import { renderPairs } from '../text/table.ts';
import { bytesText, durationText } from '../text/units-text.ts';
import { crashAct } from './crash-act.ts';
import { healAct, rotAct } from './damage-acts.ts';
import { Ledger } from './ledger.ts';
import type { NodeProcesses } from './node-processes.ts';
import { nodesAct, onNodes } from './nodes-act.ts';
import { now, onStore, type Scene, say } from './scene.ts';
import { stay } from './stay.ts';
import { storeAct } from './store-act.ts';

export async function run(context: CliContext): Promise<void> {
  const { settings, environment } = context;
  const { fileSystem, clock, temporaryFolder } = environment;
  const nodes = settings.number('nodes') ?? (settings.isOn('stay') ? 3 : null);
  if (settings.source('port') === 'flag' && !isStaying(context)) {
    throw usageError('--port needs a terminal, or --stay: no console is started');
  }
  checkHttpPort(settings.text('http'), nodes ?? 3);
  const source = nodes === null ? sourceFolder(context) : '';
  const given = settings.text('dir');
  const name = `themis-demo-${clock.wallMs().toString(36)}-${process.pid}`;
  const root = given === null ? join(temporaryFolder, name) : absolute(context, given);
  prepareRoot(fileSystem, root);
  let isKept = given !== null || settings.isOn('keep');
  const scene: Scene = {
    context,
    folder: join(root, 'db'),
    ledger: new Ledger(),
    seed: must(settings.number('seed'), '--seed has a default'),
    budgetMs: must(settings.number('seconds'), '--seconds has a default') * 1000,
  };
  try {
    if (nodes === null) await perform(scene, source, isKept ? scene.folder : null);
    else await onNodes(scene, nodes, async (serving) => performCluster(scene, await serving()));
  } catch (error) {
    // Keep the folder of a failure for inspection; remove that of an interrupted run.
    if (exitCodeOf(error) === exitCodes.unhealthy) {
      isKept = true;
      context.terminal.note(`themis: the files are kept in ${root}\n`);
    }
    throw error;
  } finally {
    if (!isKept) fileSystem.removeTree(root);
  }
}

async function perform(scene: Scene, source: string, folder: string | null): Promise<void> {
  const { seed, context } = scene;
  const { isJson, terminal } = context;
  const title = (text: string) => say(scene, `\n${terminal.style.bold(text)}`);
  const startedAt = now(scene);
  await title(`1. Store files of ${source}`);
  const store = await onStore(scene, (opened) => storeAct(scene, opened, source));
  await title('2. Kill the writing process with kill -9');
  const crash = await crashAct(scene);
  // The nodes start beside act 3, which reports no duration that they could distort.
  await onNodes(scene, 3, async (serving) => {
    await title('3. Damage files on the disk');
    const rot = await rotAct(scene);
    await title('4. Lose a device while clients read');
    const heal = await onStore(scene, (opened) => healAct(scene, opened));
    await title('5. Kill the leader of a cluster while clients write');
    const started = await serving();
    const nodes = await nodesAct(scene, started);
    const durationMs = now(scene) - startedAt;
    const acts = { store, crash, rot, heal, nodes };
    const verifying = [crash, rot, heal, nodes];
    const verifiedBytes = verifying.reduce((sum, act) => sum + act.verifiedBytes, 0);
    if (isJson) {
      const answer = { verdict: 'ok', verifiedBytes, seed, durationMs, folder, ...acts };
      return terminal.write(`${JSON.stringify(answer, null, 2)}\n`);
    }
    const verdict = terminal.style.good('Nothing acknowledged was lost.');
    const checked = `${bytesText(verifiedBytes)} read and compared in ${durationText(durationMs)}`;
    await say(scene, `\n${verdict} ${checked}.\n\nTry next:\n${nextSteps(folder)}`);
    if (isStaying(context)) await stay(scene, started);
  });
}

/** `--nodes`: act 5 alone. `--stay`: no act. */
async function performCluster(scene: Scene, nodes: NodeProcesses): Promise<void> {
  const { isJson, terminal, settings } = scene.context;
  if (!settings.isOn('stay')) {
    const report = await nodesAct(scene, nodes);
    await say(scene, `\n${terminal.style.good('Nothing acknowledged was lost.')}`);
    if (isJson) await terminal.write(`${JSON.stringify({ verdict: 'ok', ...report }, null, 2)}\n`);
  }
  if (isStaying(scene.context)) await stay(scene, nodes);
}

function checkHttpPort(text: string | null, nodes: number): void {
  const max = 65_536 - nodes;
  if (text === null || (/^[1-9]\d*$/.test(text) && Number(text) <= max)) return;
  throw usageError(`--http is ${JSON.stringify(text)}; give a port from 1 to ${max}`);
}

/** Without a terminal, no user is there to press Ctrl-C. */
function isStaying({ settings, terminal, isJson }: CliContext): boolean {
  return settings.isOn('stay') || (terminal.isTty && !isJson);
}

function nextSteps(folder: string | null): string {
  const own = [
    ['themis demo --stay', 'a cluster with a console, at once'],
    ['themis bench', 'is it faster for my case?'],
    ['themis put greeting hello --dir ./data', 'start a store of your own'],
  ] as const;
  const kept = [
    [`themis status --dir ${folder}`, 'how the store is doing'],
    [`themis scan --prefix record/ --limit 5 --dir ${folder}`, 'some of the records'],
  ] as const;
  return renderPairs(folder === null ? own : kept, Number.POSITIVE_INFINITY, '  ').trimEnd();
}

/** Defaults to this package's dependencies, which every installation has. */
function sourceFolder(context: CliContext): string {
  const { fileSystem } = context.environment;
  const given = context.settings.text('from');
  const folder =
    given === null ? dependencies(fileSystem, packageFolder) : absolute(context, given);
  if (folder !== null && fileSystem.stat(folder)?.kind === 'directory') return folder;
  const message = given === null ? 'no node_modules was found' : `--from ${given} is no folder`;
  throw usageError(`${message}; name a folder with --from`);
}

/** Found in the package's folder in a checkout, and in a parent folder when installed. */
function dependencies(fileSystem: FileSystem, folder: string): string | null {
  const path = join(folder, 'node_modules');
  if (fileSystem.stat(path)?.kind === 'directory') return path;
  return dirname(folder) === folder ? null : dependencies(fileSystem, dirname(folder));
}

function prepareRoot(fileSystem: FileSystem, path: string): void {
  const found = fileSystem.stat(path);
  if (found === null) fileSystem.makeDirectory(path);
  else if (found.kind !== 'directory' || fileSystem.list(path).length > 0) {
    const advice = 'the demo damages files on purpose, give it a new one';
    throw usageError(`${path} is not an empty folder; ${advice}`);
  }
}
