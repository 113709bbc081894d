/** Options of a node, checked once. */

import { etcdAddressOf } from '../../network/discovery/index.ts';
import { isReplicaCount } from '../../protocols/metadata/index.ts';
import {
  hostPortOf,
  invalid,
  isLoopback,
  isWildcard,
  shownAddress,
} from '../../runtime/base/index.ts';
import {
  limits,
  nodeOptionNames,
  refuseInlineCommit,
  validateOptions,
} from '../../runtime/config/index.ts';
import type { FailoverOptions, NodeOptions } from './node.ts';

/** Throws THEMIS_CONFIG_INVALID, which names the option and what it must be. */
export function validateNodeOptions(options: NodeOptions): NodeOptions {
  checkShape(options);
  const { announce, directory, listen, peers = [], certificates, zone, shards } = options;
  if (typeof directory !== 'string' || directory === '') {
    throw invalid('directory is missing: give the folder of the node.');
  }
  if (listen !== undefined) checkAddress('listen', listen, certificates);
  if (!Array.isArray(peers) || peers.length > limits.nodeNumberMax) {
    throw invalid(`peers must be a list of at most ${limits.nodeNumberMax} addresses.`);
  }
  for (const peer of peers) {
    checkAddress('peers', peer, certificates);
    if (hostPortOf(peer)?.port === 0) throw invalid(`${peer} in peers needs a port.`);
  }
  const twice = peers.find((peer, at) => peers.indexOf(peer) !== at);
  if (twice !== undefined) throw invalid(`peers names ${twice} twice.`);
  if (peers.length > 0 && listen === undefined) {
    throw invalid('listen is missing: with peers, give the address of this node, too.');
  }
  checkAdvertise(options);
  checkFailoverOptions(options);
  if (zone !== undefined && !/^[\w.-]{1,64}$/.test(zone)) {
    throw invalid(
      `zone is ${JSON.stringify(zone)}; use up to 64 letters, digits, "-", "_" or ".".`,
    );
  }
  if (announce !== undefined && etcdAddressOf(String(announce)) === null) {
    throw invalid(`announce: ${shownAddress(announce)} is invalid; write etcd:host:port/prefix.`);
  }
  const areShards = Number.isInteger(shards) && Number(shards) >= 1;
  if (shards !== undefined && !(areShards && shards <= limits.shardsOfClusterMax)) {
    throw invalid(`shards must be a number from 1 to ${limits.shardsOfClusterMax}.`);
  }
  if (options.replicas !== undefined && !isReplicaCount(options.replicas)) {
    throw invalid('replicas must be 3 or 5.');
  }
  return options;
}

function checkAdvertise({ advertise, listen, peers = [], certificates }: NodeOptions): void {
  if (advertise === undefined) return;
  const parts = typeof advertise === 'string' ? hostPortOf(advertise) : null;
  if (parts !== null && (isWildcard(parts.host) || parts.port === 0)) {
    throw invalid(
      `advertise is ${advertise}; give the host and port at which others call this node.`,
    );
  }
  checkAddress('advertise', advertise, certificates);
  if (listen === undefined || hostPortOf(listen)?.port === 0) {
    throw invalid('advertise needs listen, with the port that it leads to.');
  }
  if (peers.includes(listen) && !peers.includes(advertise)) {
    throw invalid(`peers names this node as ${listen}; name it as it is advertised, ${advertise}.`);
  }
}

type OptionRule = 'boolean' | 'string' | readonly [min: number, max: number];

const silence = [limits.silenceSecondsMin, limits.silenceSecondsMax] as const;
const failoverRules: Readonly<Record<keyof FailoverOptions, OptionRule>> = {
  spare: 'boolean',
  lostAfterSeconds: silence,
  fenceAgent: 'string',
  fenceOptions: 'string',
  fenceAfterSeconds: silence,
  fenceTimeoutSeconds: [1, limits.fenceTimeoutSecondsMax],
  fenceDryRun: 'boolean',
};

const failoverOptionNames = Object.keys(failoverRules) as readonly (keyof FailoverOptions)[];

function checkFailoverOptions(options: FailoverOptions): void {
  for (const name of failoverOptionNames) {
    const [value, rule] = [options[name], failoverRules[name]];
    if (value === undefined) continue;
    if (typeof rule === 'string') {
      if (typeof value !== rule || value === '') throw invalid(`${name} must be a ${rule}.`);
    } else if (typeof value !== 'number' || !(value >= rule[0] && value <= rule[1])) {
      throw invalid(`${name} must be a number from ${rule[0]} to ${rule[1]}.`);
    }
    if (name.startsWith('fence') && value !== false && options.fenceAgent === undefined) {
      throw invalid(`${name} needs fenceAgent (--fence-agent).`);
    }
  }
  const { fenceAfterSeconds: after = limits.fenceAfterSeconds, lostAfterSeconds } = options;
  const lost = lostAfterSeconds ?? limits.nodeLostMs / 1000;
  if (options.fenceAgent !== undefined && after >= lost) {
    const why = 'a lost node is not powered off';
    throw invalid(`fenceAfterSeconds (${after}) must be below lostAfterSeconds (${lost}): ${why}.`);
  }
}

const optionNames: readonly (keyof NodeOptions)[] = [
  'directory',
  'listen',
  'advertise',
  'peers',
  'certificates',
  'zone',
  'leadLast',
  'announce',
  'shards',
  'replicas',
  'engine',
  'callFailed',
  'onEvent',
  ...failoverOptionNames,
];
/** Checks the types at runtime, for JavaScript callers. */
function checkShape(options: NodeOptions): void {
  checkNames('options', options, optionNames);
  const { certificates, engine = {}, zone, leadLast = false } = options;
  checkNames('engine', engine, nodeOptionNames);
  validateOptions('node', engine);
  if (engine.recovery === 'unsafe-recover') {
    throw invalid('A node takes no unsafe-recover: stop it, and run themis cluster recover.');
  }
  if (certificates !== null && (typeof certificates !== 'string' || certificates === '')) {
    throw invalid('certificates is missing: give their folder, or null for plaintext on loopback.');
  }
  for (const name of ['callFailed', 'onEvent'] as const) {
    if (options[name] === undefined || typeof options[name] === 'function') continue;
    throw invalid(`${name} must be a function.`);
  }
  if (zone !== undefined && typeof zone !== 'string') throw invalid('zone must be a string.');
  if (typeof leadLast !== 'boolean') throw invalid('leadLast must be a boolean.');
}

function checkNames(what: string, given: unknown, names: readonly string[]): void {
  if (typeof given !== 'object' || given === null) throw invalid(`${what} must be an object.`);
  refuseInlineCommit(given);
  const unknown = Object.entries(given).find(([name, value]) => {
    return value !== undefined && !names.includes(name);
  });
  if (unknown === undefined) return;
  throw invalid(
    `${JSON.stringify(unknown[0])} in ${what} is no option of a node; it takes ${names.join(', ')}.`,
  );
}

function checkAddress(option: string, address: unknown, certificates: string | null): void {
  const parts = typeof address === 'string' ? hostPortOf(address) : null;
  if (parts === null) {
    throw invalid(
      `${option}: ${shownAddress(address)} is no address; write host:port or [IPv6]:port.`,
    );
  }
  if (certificates !== null || isLoopback(parts.host)) return;
  const advice = 'Give certificates, or use 127.0.0.1.';
  throw invalid(`${option}: ${String(address)} would be served without encryption. ${advice}`);
}
