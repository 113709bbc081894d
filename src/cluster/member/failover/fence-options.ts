/**
 * The file of options for a fence agent: the lines that the agent reads on its standard input.
 *
 *   username=admin        for every node; {node}, {host}, {port} and {zone} are replaced
 *   [3]                   the following lines are for one node, by number, host or host:port
 *   ip=10.0.9.3
 *
 * Messages never quote a line, because it may hold a password.
 */

import type { NodeRecord } from '../../../protocols/metadata/index.ts';
import { hostPortOf, invalid } from '../../../runtime/base/index.ts';

interface FenceOption {
  /** Null: for every node. */
  readonly section: string | null;
  readonly name: string;
  readonly value: string;
}

export type FenceOptions = readonly FenceOption[];

/** Without a file, the power device must identify each machine by its host name. */
export const defaultFenceOptions: FenceOptions = [{ section: null, name: 'plug', value: '{host}' }];

const placeholder = /\{(node|host|port|zone)\}/g;
/** Agents take their action from either of these options, so the file must not set them. */
const reserved: ReadonlySet<string> = new Set(['action', 'option']);

/** Throws THEMIS_CONFIG_INVALID. */
export function parseFenceOptions(path: string, text: string): FenceOptions {
  const options: FenceOption[] = [];
  let section: string | null = null;
  for (const [at, raw] of text.split('\n').entries()) {
    const line = raw.trim();
    if (line === '' || line.startsWith('#')) continue;
    const [, heading] = /^\[(\S+)\]$/.exec(line) ?? [];
    const [, name, value = ''] = /^([\w-]+)\s*=\s*(\P{Cc}*)$/u.exec(line) ?? [];
    if (heading !== undefined) section = heading;
    else if (name !== undefined && !reserved.has(name)) options.push({ section, name, value });
    else {
      const problem =
        name === undefined ? 'is neither name=value nor [node]' : 'sets the action; leave it out';
      throw invalid(`Line ${at + 1} of ${path} ${problem}.`);
    }
  }
  if (options.some(({ section, value }) => section !== null || value.search(placeholder) >= 0)) {
    return options;
  }
  const advice = 'use {host} or {node} in a value, or a section such as [3] for each node';
  throw invalid(`${path} would name the same machine for every node; ${advice}.`);
}

/**
 * The agent's input for a node. Throws THEMIS_CONFIG_INVALID unless it names that node alone: the
 * agent would power off another one, too.
 */
export function agentInput(
  options: FenceOptions,
  target: NodeRecord,
  nodes: readonly NodeRecord[],
): string {
  const { input, isOwn } = inputOf(options, target);
  if (!isOwn) throw invalid('the fence options have no section for it');
  const twin = nodes.find((other) => {
    const isOther = other.node !== target.node && other.state !== 'LEFT';
    return isOther && inputOf(options, other).input === input;
  });
  if (twin === undefined) return input;
  throw invalid(`the fence options name the same machine for node ${twin.node}`);
}

function inputOf(options: FenceOptions, { node, address, zone }: NodeRecord) {
  const { host = '', port = 0 } = hostPortOf(address) ?? {};
  const facts: Readonly<Record<string, string | number>> = { node, host, port, zone };
  const names = [null, String(node), host, address];
  const used = options.filter(({ section }) => names.includes(section));
  // Shared lines come first in the file, so a section overrides them.
  const kept = [...new Map(used.map((option) => [option.name, option])).values()];
  const lines = kept.map(({ name, value }) => {
    // These values come from other nodes; a line break in one must not inject an option.
    const filled = value.replace(placeholder, (_, fact: string) => String(facts[fact]));
    return `${name}=${filled.replace(/\p{Cc}/gu, '')}\n`;
  });
  const isOwn = kept.some(
    ({ section, value }) => section !== null || value.search(placeholder) >= 0,
  );
  return { input: lines.sort().join(''), isOwn };
}
