/**
 * Notifies systemd of the state of a `Type=notify` service. Runs the program systemd-notify,
 * because Node has no Unix datagram sockets. Does nothing without NOTIFY_SOCKET.
 */
import { spawn } from 'node:child_process';
import type { TimerHandle } from '../../../runtime/io/index.js';
import type { CommandContext } from '../common/command.js';

export class ServiceManager {
  readonly #context: CommandContext;
  readonly #isPresent: boolean;
  readonly #watchdog: TimerHandle | null;
  #hasFailed = false;

  constructor(context: CommandContext) {
    const { env, timers } = context.environment;
    this.#context = context;
    this.#isPresent = (env['NOTIFY_SOCKET'] ?? '') !== '';
    const watchdogMs = Number(env['WATCHDOG_USEC'] ?? 0) / 1000;
    const isWatched = this.#isPresent && watchdogMs > 0;
    // A process whose event loop is stuck sends nothing, so systemd restarts it.
    const beat = (): void => this.notify('WATCHDOG=1');
    this.#watchdog = isWatched ? timers.every(Math.ceil(watchdogMs / 2), beat) : null;
  }

  /** Assignments of sd_notify(3), such as `READY=1`. */
  notify(...assignments: readonly string[]): void {
    if (!this.#isPresent) return;
    const { env } = this.#context.environment;
    const child = spawn('systemd-notify', assignments, { env: { ...env }, stdio: 'ignore' });
    child.unref();
    child.once('error', ({ message }) => {
      if (this.#hasFailed) return;
      this.#hasFailed = true;
      this.#context.terminal.note(`themis: systemd learns nothing of this node: ${message}\n`);
    });
  }

  stop(): void {
    this.#watchdog?.cancel();
  }
}
