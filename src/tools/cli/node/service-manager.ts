/**
 * Notifies systemd of the state of a `Type=notify` service. Runs the program systemd-notify,
 * because Node has no Unix datagram sockets. Does nothing without NOTIFY_SOCKET.
 */
import { spawn } from 'node:child_process';
import type { CommandContext } from '../common/command.js';

export type ServiceManager = ReturnType<typeof serviceManager>;

export function serviceManager({ environment: { env, timers }, terminal }: CommandContext) {
  const isPresent = (env['NOTIFY_SOCKET'] ?? '') !== '';
  let hasFailed = false;
  /** Assignments of sd_notify(3), such as `READY=1`. */
  const notify = (...assignments: readonly string[]): void => {
    if (!isPresent) return;
    const child = spawn('systemd-notify', assignments, { env: { ...env }, stdio: 'ignore' });
    child.unref();
    child.once('error', ({ message }) => {
      if (hasFailed) return;
      hasFailed = true;
      terminal.note(`themis: systemd learns nothing of this node: ${message}\n`);
    });
  };
  const watchdogMs = Number(env['WATCHDOG_USEC'] ?? 0) / 1000;
  const isWatched = isPresent && watchdogMs > 0;
  // A process whose event loop is stuck sends nothing, so systemd restarts it.
  const beat = (): void => notify('WATCHDOG=1');
  const watchdog = isWatched ? timers.every(Math.ceil(watchdogMs / 2), beat) : null;
  return { notify, stop: () => watchdog?.cancel() };
}
