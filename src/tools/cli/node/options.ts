/** From the settings of `themis node` to the options of a node. */
import { join } from 'node:path';
import type { NodeOptions, NodeStoreOptions } from '../../../cluster/member/index.ts';
import { hostPortOf, usageError } from '../../../runtime/base/index.ts';
import { archiveOptionNames, isUrl } from '../../../runtime/config/index.ts';
import { nodeFileName } from '../../../store/core/index.ts';
import { certificatesOf } from '../common/certificates-of.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { engineOptions } from '../common/engine-flags.ts';
import { storeFolder } from '../common/with-store.ts';
import { failoverOptions } from './failover-flags.ts';
import { nodeEngineFlags } from './flags.ts';

/** Throws THEMIS_USAGE for missing settings; the node validates the values. */
export function nodeOptions(context: CliContext): NodeOptions {
  const { settings } = context;
  const engine: NodeStoreOptions = {
    ...engineOptions(settings, nodeEngineFlags),
    ...archiveOf(context),
    ...(settings.text('slo') === '' ? { slo: undefined } : {}),
  };
  // Without an explicit zone, the node would keep the zone stored in its folder.
  const isZoneEnded = settings.value('forgetSettings') === true;
  return {
    directory: storeFolder(context),
    listen: settings.text('listen') ?? undefined,
    // An empty value overrides that of the last start.
    advertise: settings.text('advertise') || undefined,
    announce: settings.text('announce') || undefined,
    peers: peersOf(context),
    certificates: certificatesOf(context),
    zone: settings.text('zone') || (isZoneEnded ? 'default' : undefined),
    leadLast: settings.isOn('leadLast') || undefined,
    shards: settings.number('shards') ?? undefined,
    replicas: settings.number('replicas') ?? undefined,
    engine,
    ...failoverOptions(settings),
  };
}

/** If `$PEERS` is unset in `--peers "$PEERS"`, each new node would bootstrap its own cluster. */
function peersOf(context: CliContext): string[] | undefined {
  const { settings, environment } = context;
  const [peers, place] = [settings.list('peers'), settings.place('peers')];
  if (peers.length > 0) return peers;
  const isMember = environment.fileSystem.stat(join(storeFolder(context), nodeFileName)) !== null;
  if (place === null || isMember || settings.source('peers') === 'file') return undefined;
  throw usageError(`${place} is empty; name the nodes, or only this one to run it alone`);
}

/** Paths are absolute, since later starts reuse them. An empty value overrides the last start's. */
function archiveOf(context: CliContext): NodeStoreOptions {
  const { settings } = context;
  const [archive, keyFile] = [settings.text('archive'), settings.text('archiveKeyFile')];
  if (archive === '')
    return Object.fromEntries(archiveOptionNames.map((name) => [name, undefined]));
  return {
    archive: archive === null ? undefined : isUrl(archive) ? archive : absolute(context, archive),
    archiveKeyFile: keyFile ? absolute(context, keyFile) : undefined,
  };
}

/** The address that answers probes: `9101`, `127.0.0.1:9101`; null for none. */
export function httpAddress({ settings }: CliContext): ReturnType<typeof hostPortOf> {
  const text = settings.text('http');
  if (text === null || text === '') return null;
  const address = hostPortOf(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text);
  if (address !== null) return address;
  throw usageError(`--http is ${JSON.stringify(text)}; write a port or host:port, such as 9101`);
}
