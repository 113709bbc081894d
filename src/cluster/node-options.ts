/** Options of a node, checked once. */
import { hostPortOf, isLoopback, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { etcdAddressOf } from '../discovery/index.js';
import type { NodeOptions } from './node.js';

/** Throws THEMIS_CONFIG_INVALID, which names the option and what it must be. */
export function validateNodeOptions(options: NodeOptions): NodeOptions {
  const { announce, directory, listen, peers = [], certificates, zone, shards } = options;
  if (typeof directory !== 'string' || directory === '') {
    throw invalid('directory is missing: give the folder of the node.');
  }
  if (listen !== undefined) checkAddress('listen', listen, certificates);
  if (!Array.isArray(peers) || peers.length > limits.nodesOfClusterMax) {
    throw invalid(`peers must be a list of at most ${limits.nodesOfClusterMax} addresses.`);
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
  if (zone !== undefined && !/^[\w.-]{1,64}$/.test(zone)) {
    throw invalid(
      `zone is ${JSON.stringify(zone)}; use up to 64 letters, digits, "-", "_" or ".".`,
    );
  }
  if (announce !== undefined && etcdAddressOf(String(announce)) === null) {
    throw invalid(`announce is ${JSON.stringify(announce)}; write etcd:host:port/prefix.`);
  }
  const areShards = Number.isInteger(shards) && Number(shards) >= 1;
  if (shards !== undefined && !(areShards && shards <= limits.shardsOfClusterMax)) {
    throw invalid(`shards must be a number from 1 to ${limits.shardsOfClusterMax}.`);
  }
  return options;
}

function checkAddress(option: string, address: unknown, certificates: string | null): void {
  const parts = typeof address === 'string' ? hostPortOf(address) : null;
  if (parts === null) {
    throw invalid(`${option}: ${String(address)} is no address; write host:port or [IPv6]:port.`);
  }
  if (certificates !== null || isLoopback(parts.host)) return;
  const advice = 'Give certificates, or use 127.0.0.1.';
  throw invalid(`${option}: ${String(address)} would be served without encryption. ${advice}`);
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}
