/** Servers as processes: ports, processor time, and an end for each. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

/** The members of the cluster under load. */
export interface Members {
  readonly addresses: readonly string[];
  readonly processes: readonly ChildProcess[];
  /** The address of the member that leads writes of the loaded key. */
  leader(): Promise<string>;
  /** Writes in the leader's state; grows by one or more with each call. */
  applied(): Promise<number>;
}

/** Members whose leader can be lost. */
export interface KillableMembers extends Members {
  /** Kills the leader's process; once it has exited, resolves to a function that restarts it. */
  killLeader(): Promise<() => Promise<void>>;
}

/** Distinct addresses: all are taken before the first one is free again. */
export async function freeAddresses(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return addresses;
}

export function pidsOf(processes: readonly ChildProcess[]): number[] {
  return processes.flatMap(({ pid }) => pid ?? []);
}

/** The store that a client uses. */
export interface Place {
  /** Nodes to connect to, or an empty folder. */
  readonly at: { readonly nodes: readonly string[] } | { readonly folder: string };
  /** Other processes whose processor time counts towards the calls. */
  readonly servers: readonly number[];
}

export function placeOf({ addresses, processes }: Pick<Members, 'addresses' | 'processes'>): Place {
  return { at: { nodes: addresses }, servers: pidsOf(processes) };
}

export async function endProcesses(
  processes: readonly ChildProcess[],
  signal: NodeJS.Signals = 'SIGKILL',
): Promise<void> {
  const running = processes.filter((child) => child.exitCode === null && child.signalCode === null);
  await Promise.all(
    running.map(async (child) => {
      const ended = once(child, 'exit');
      child.kill(signal);
      await ended;
    }),
  );
}
