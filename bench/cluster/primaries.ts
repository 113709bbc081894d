/** PostgreSQL and Valkey from the PATH, on loopback: each a primary with two replicas. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { hostPortOf, must, ThemisError } from '../../src/runtime/base/index.ts';
import { endProcesses, freeAddresses } from './processes.ts';

export interface Primary {
  readonly address: string;
  /** Empty where further processes do the work. */
  readonly processes: readonly ChildProcess[];
  close(): Promise<void>;
}

const startMsMax = 30_000;
const loopback = '127.0.0.1';
/** PostgreSQL refuses to run as root. */
const nobody = { uid: 65_534, gid: 65_534 };

/** Null if the program is not on the PATH. */
export function versionOf(program: string): string | null {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  return status === 0 ? (/\d+(?:\.\d+)+/.exec(stdout)?.[0] ?? 'unknown') : null;
}

/** A commit waits until the primary and either standby have synced it. */
export function startPostgres(folder: string): Promise<Primary> {
  const isRoot = process.getuid?.() === 0;
  const options = { cwd: folder, ...(isRoot ? nobody : {}) };
  fs.mkdirSync(folder);
  if (isRoot) {
    fs.chownSync(folder, nobody.uid, nobody.gid);
    const isOurs = (parent: string) => path.basename(parent).startsWith('themis-bench-');
    for (let up = path.dirname(folder); isOurs(up); up = path.dirname(up)) fs.chmodSync(up, 0o711);
  }
  execFileSync('initdb', ['-D', '0', '-U', 'bench', '-A', 'trust', '--locale=C'], options);
  for (const standby of ['1', '2']) {
    execFileSync('cp', ['-a', '0', standby], options);
    execFileSync('touch', [`${standby}/standby.signal`], options);
  }
  const started = startThree('SIGQUIT', (at, port, primaryPort) => {
    const settings = [
      ...[`port=${port}`, `listen_addresses=${loopback}`, 'unix_socket_directories='],
      at === 0
        ? 'synchronous_standby_names=ANY 1 (*)'
        : `primary_conninfo=host=${loopback} port=${primaryPort} user=bench`,
    ];
    const words = ['-D', `${at}`, ...settings.map((setting) => `--${setting}`)];
    return [spawn('postgres', words, options), at === 0 ? /ready to accept/ : /started streaming/];
  });
  return started.then((primary) => ({ ...primary, processes: [] }));
}

/** Each process syncs every write. The client waits for a replica, by WAITAOF. */
export function startValkey(folder: string): Promise<Primary> {
  return startThree('SIGKILL', (at, port, primaryPort) => {
    const cwd = path.join(folder, `${at}`);
    fs.mkdirSync(cwd, { recursive: true });
    const words = [
      ...['--port', `${port}`, '--bind', loopback, '--save', ''],
      ...['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'],
      // `hz` is the precision of WAITAOF's timeout.
      ...(at === 0 ? ['--hz', '500'] : ['--replicaof', loopback, `${primaryPort}`]),
    ];
    const ready = at === 0 ? /Ready to accept/ : /Finished with success/;
    return [spawn('valkey-server', words, { cwd }), ready];
  });
}

async function startThree(
  signal: NodeJS.Signals,
  start: (at: number, port: number, primaryPort: number) => [ChildProcess, ready: RegExp],
): Promise<Primary> {
  const addresses = await freeAddresses(3);
  const ports = addresses.map((address) => must(hostPortOf(address), 'an address').port);
  const processes: ChildProcess[] = [];
  const close = () => endProcesses(processes, signal);
  try {
    for (const [at, port] of ports.entries()) {
      const [child, ready] = start(at, port, must(ports[0], 'a port'));
      processes.push(child);
      await untilLogged(child, ready);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { address: must(addresses[0], 'an address'), processes, close };
}

function untilLogged(child: ChildProcess, ready: RegExp): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = '';
    const fail = (): void => {
      reject(new ThemisError('THEMIS_TASK_FAILED', `${child.spawnfile} did not start: ${log}`));
    };
    setTimeout(fail, startMsMax).unref();
    child.once('error', reject).once('close', fail);
    for (const output of [child.stdout, child.stderr]) {
      output?.on('data', (text) => {
        log = `${log.slice(-2_000)}${text}`;
        if (ready.test(log)) resolve();
      });
    }
  });
}
