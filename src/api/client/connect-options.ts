/** Options of `connect`, checked once. */
import { invalid } from '../../runtime/base/index.ts';
import {
  type BalancerName,
  balancerNames,
  type EncodingOption,
  limits,
  type MetricsRegistry,
  nearestWord,
  refuseInlineCommit,
  validateOptions,
} from '../../runtime/config/index.ts';

export interface ConnectOptions {
  /** Encodings as in abstract-level; 'utf8' by default. */
  readonly keyEncoding?: EncodingOption | undefined;
  readonly valueEncoding?: EncodingOption | undefined;
  /** Keeps the whole database in this sublevel, as a confined certificate requires. */
  readonly sublevel?: string | undefined;
  /** Folder with ca.crt, client.crt and client.key. Needed unless `insecure` is true. */
  readonly certificates?: string | undefined;
  /** Plaintext; for nodes on loopback addresses only. */
  readonly insecure?: boolean | undefined;
  /** Where this client runs: nodes of the same zone come first. */
  readonly zone?: string | undefined;
  /** Which replica answers `get`, `getMany` and `has`: the leader (default), or the nearest. */
  readonly readPreference?: 'leader' | 'nearest' | undefined;
  /** How old the answer of the nearest replica may be, in milliseconds. Default 1000. */
  readonly maxStalenessMs?: number | undefined;
  /** Chooses the node for calls that need no leader. Default 'power-of-two'. */
  readonly balancer?: BalancerName | undefined;
  /**
   * Longest time of a read, a write or a step of an iterator, retries included, in milliseconds.
   * By default a call waits for the earlier calls that it follows, then 10 seconds for a leader,
   * and without a limit for one that is alive.
   */
  readonly timeoutMs?: number | undefined;
  /** Connects also to a cluster whose restore is unfinished, as `restore` needs. Default false. */
  readonly restoring?: boolean | undefined;
  /** A prom-client Registry that has this client's metrics while it is open. */
  readonly registry?: MetricsRegistry | undefined;
  /** Makes a span for each call, through @opentelemetry/api. Default false. */
  readonly tracing?: boolean | undefined;
}

const known = [
  'keyEncoding',
  'valueEncoding',
  'sublevel',
  'certificates',
  'insecure',
  'zone',
  'readPreference',
  'maxStalenessMs',
  'balancer',
  'timeoutMs',
  'restoring',
  'registry',
  'tracing',
];

/** Returns the addresses, or one source such as `dns:`. Throws THEMIS_CONFIG_INVALID. */
export function validateConnectOptions(
  endpoints: string | readonly string[],
  options: ConnectOptions,
): string[] {
  const places = placesOf(endpoints);
  if (typeof options !== 'object' || options === null) throw invalid('The options are an object.');
  refuseInlineCommit(options);
  for (const name of Object.keys(options)) {
    if (known.includes(name)) continue;
    const nearest = nearestWord(name, known);
    const hint = nearest === null ? `Options are ${known.join(', ')}.` : `Did you mean ${nearest}?`;
    throw invalid(`connect() has no option ${name}. ${hint}`);
  }
  const { certificates, insecure = false, restoring = false } = options;
  if (typeof restoring !== 'boolean') throw invalid('restoring is true or false.');
  if (certificates !== undefined && (typeof certificates !== 'string' || certificates === '')) {
    throw invalid('certificates is the folder that has ca.crt, client.crt and client.key.');
  }
  if (typeof insecure !== 'boolean') throw invalid('insecure is true or false.');
  if (insecure === (certificates !== undefined)) {
    throw invalid('Give certificates, or { insecure: true } for nodes on 127.0.0.1; one of both.');
  }
  checkReads(options);
  checkCalls(options);
  return places;
}

function placesOf(endpoints: string | readonly string[]): string[] {
  const isList = typeof endpoints === 'string' && !isSourceOfNodes(endpoints);
  const places = isList ? endpoints.split(',') : [endpoints].flat();
  if (places.length > 0 && places.every((place) => typeof place === 'string' && place !== '')) {
    return places.map((place) => place.trim());
  }
  throw invalid('The first argument names nodes: ["host:port", ...], none of them empty.');
}

/** Whether the string names a file, DNS name or etcd that lists nodes, and not addresses. */
export function isSourceOfNodes(endpoints: string): boolean {
  return /^(file|dns|srv|etcds?):/.test(endpoints);
}

function checkCalls({ balancer, timeoutMs, registry, tracing, sublevel }: ConnectOptions): void {
  validateOptions('client', { registry, tracing, sublevel });
  if (balancer !== undefined && !balancerNames.includes(balancer)) {
    throw invalid(`balancer is one of ${balancerNames.join(', ')}.`);
  }
  if (timeoutMs === undefined) return;
  if (Number.isInteger(timeoutMs) && timeoutMs > 0 && timeoutMs <= limits.callTimeoutMsMax) return;
  throw invalid(`timeoutMs is a whole number from 1 to ${limits.callTimeoutMsMax}.`);
}

function checkReads({ zone, readPreference, maxStalenessMs }: ConnectOptions): void {
  if (zone !== undefined && (typeof zone !== 'string' || zone === '')) {
    throw invalid('zone is the name of a zone, as nodes have one.');
  }
  if (readPreference !== undefined && !['leader', 'nearest'].includes(readPreference)) {
    throw invalid("readPreference is 'leader' or 'nearest'.");
  }
  if (maxStalenessMs === undefined) return;
  if (readPreference !== 'nearest') {
    throw invalid(
      "maxStalenessMs needs readPreference: 'nearest'; leaders answer with the newest.",
    );
  }
  const isTime = Number.isInteger(maxStalenessMs) && maxStalenessMs > 0;
  if (isTime && maxStalenessMs <= limits.staleReadMsMax) return;
  throw invalid(`maxStalenessMs is a whole number from 1 to ${limits.staleReadMsMax}.`);
}
