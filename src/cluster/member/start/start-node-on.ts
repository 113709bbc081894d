/**
 * Checks a node's folder and addresses, and starts its process, which owns:
 *
 *   folder     locked; stores the node's identity
 *   links      serves other nodes and clients; answers `introduce` as soon as it listens
 *   place      finds the node's name and its start (find-place.ts)
 *   engine     participates in the groups, and reconciles their members
 *   gossip     spreads the newest starts and the directory, which the metadata leader updates
 */

import { unnamedZone } from '../../../protocols/metadata/index.ts';
import {
  hostPortOf,
  invalid,
  isLoopback,
  isWildcard,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { EventFile } from '../../../runtime/events/index.ts';
import { absolute } from '../../../store/core/index.ts';
import { NodeFolder, refuseDiverged } from '../../replica/index.ts';
import type { NodeOptions } from '../node.ts';
import type { NodeEnvironment } from '../node-links.ts';
import { refuseRecovering } from '../stopped/apply.ts';
import { NodeProcess } from './node-process.ts';
import { refuseTakenAddress } from './peer-probes.ts';

/** Takes validated options. Throws when the node cannot listen; `whenReady` has later errors. */
export async function startNodeOn(
  options: NodeOptions,
  environment: NodeEnvironment,
): Promise<NodeProcess> {
  const directory = absolute(options.directory);
  const folder = await NodeFolder.open(directory, environment.machine);
  try {
    refuseRecovering(environment.machine.fileSystem, directory);
    refuseDiverged(environment.machine.fileSystem, directory);
    const membership = await folder.read();
    if (membership?.replicas !== undefined && environment.owner === undefined) {
      const advice = 'Open the store that contains it, or links to it.';
      const message = `${directory} is one node of a store with replicas. ${advice}`;
      throw new ThemisError('THEMIS_FOLDER_INVALID', message);
    }
    const known = membership?.nodes.find(({ node }) => node === membership.self.node);
    const listen = options.listen ?? known?.address;
    if (listen === undefined) {
      throw invalid(`${directory} is empty: a first start needs the option listen.`);
    }
    const advertised = options.advertise ?? addressBehind(listen, known?.address);
    if (membership === null) checkFounder(options, advertised ?? listen);
    const callsOf = (address: string) => environment.links.callsOf(address);
    if (advertised !== null && advertised !== listen) {
      await refuseTakenAddress(advertised, membership, callsOf);
    }
    const { events: log, machine, timers, isObserved = false } = environment;
    const deps = { log, files: machine.files, timers };
    const eventFile = isObserved ? await EventFile.open(directory, deps) : null;
    const node = new NodeProcess({
      options,
      zone: options.zone ?? membership?.zone ?? known?.zone ?? unnamedZone,
      folder,
      membership,
      environment,
      eventFile,
    });
    await node.begin(listen, advertised);
    return node;
  } catch (error) {
    await folder.close();
    throw error;
  }
}

/** For an empty folder. Only a trial, which no other machine can reach, needs no peers. */
function checkFounder({ directory, spare, peers = [] }: NodeOptions, address: string): void {
  if (spare === true && (peers.length === 0 || peers.includes(address))) {
    throw invalid('A spare founds no cluster: give peers that name other nodes, and not this one.');
  }
  const own = hostPortOf(address);
  if (peers.length > 0 || own === null || own.port === 0 || isLoopback(own.host)) return;
  throw invalid(
    `${directory} is empty, and peers (--peers) is missing. Name the nodes of its cluster, or ` +
      `only ${address} to create a cluster of this node alone.`,
  );
}

/** The address to advertise for a wildcard `listen`: that of the last start. Otherwise null. */
function addressBehind(listen: string, last: string | undefined): string | null {
  const own = hostPortOf(listen);
  if (own === null || !isWildcard(own.host)) return null;
  if (last !== undefined && hostPortOf(last)?.port === own.port) return last;
  const advice = 'give advertise (--advertise), the host:port at which others reach this node';
  throw invalid(`listen is ${listen}, which other machines cannot call; ${advice}.`);
}
