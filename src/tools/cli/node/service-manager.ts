/**
 * Notifies systemd of the state of a `Type=notify` service. Does nothing without NOTIFY_SOCKET.
 *
 * Node has no Unix datagram sockets, so the program systemd-notify sends the messages. One lasting
 * shell runs it: a fork of the node stops its event loop for a time that grows with its memory.
 */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { harmless } from '../../../runtime/base/index.ts';
import type { CliContext } from '../common/command.ts';

export type ServiceManager = ReturnType<typeof serviceManager>;

/** A shell's exit code for a program that it does not find. */
const notFound = 127;
/** Sends each line of its input, and so exits with the node. */
const relayScript = `
  while IFS= read -r line; do
    systemd-notify "$line" </dev/null
    if [ $? -eq ${notFound} ]; then exit ${notFound}; fi
  done`;

export function serviceManager({ environment: { env, timers }, terminal }: CliContext) {
  let isEnabled = (env['NOTIFY_SOCKET'] ?? '') !== '';
  let relay: Socket | null = null;
  const disable = (why: string): void => {
    if (isEnabled) terminal.note(`themis: systemd learns nothing of this node: ${why}\n`);
    isEnabled = false;
  };
  const startRelay = (): Socket => {
    const shell = spawn('/bin/sh', ['-c', relayScript], {
      env: { ...env },
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    shell.unref();
    shell.once('error', ({ message }) => disable(message));
    shell.once('exit', (code) => {
      relay = null;
      if (code === notFound) disable('systemd-notify is not on the PATH');
    });
    return (shell.stdin as Socket).on('error', harmless('the exit of the shell follows')).unref();
  };
  /** Assignments of sd_notify(3), such as `READY=1`. */
  const notify = (...assignments: readonly string[]): void => {
    if (!isEnabled) return;
    relay ??= startRelay();
    if (relay.writableNeedDrain) return;
    for (const one of assignments) relay.write(`${one.replaceAll('\n', ' ')}\n`);
  };
  const watchdogMs = Number(env['WATCHDOG_USEC'] ?? 0) / 1000;
  const isWatched = isEnabled && watchdogMs > 0;
  // A process whose event loop is stuck sends nothing, so systemd restarts it.
  const beat = (): void => notify('WATCHDOG=1');
  const watchdog = isWatched ? timers.every(Math.ceil(watchdogMs / 2), beat) : null;
  const stop = (): void => {
    watchdog?.cancel();
    relay?.end();
  };
  return { notify, stop };
}
