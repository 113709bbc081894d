/**
 * Warns of options that are probably misspelled. Unknown options cannot be refused: abstract-level
 * hands them to hooks and listeners.
 */
import { ThemisError } from '../../runtime/base/index.js';
import { nearestWord } from '../../runtime/config/index.js';

/** Names of other libraries, and the options that Themis has for them. */
const synonyms: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ttlMs: ['ttl', 'ttlSeconds', 'expiresIn', 'maxAge', 'lifetime'],
    expiresMs: ['expire', 'expires', 'expiresAt', 'expireAt', 'expiry'],
    ifAbsent: ['ifNotExists', 'ifNoExists', 'ifMissing', 'nx'],
    ifVersion: ['expectedVersion', 'ifMatch'],
    valueEncoding: ['encoding'],
    signal: ['abortSignal'],
    timeoutMs: ['timeout'],
    attemptsMax: ['attempts', 'maxAttempts', 'retries', 'maxRetries'],
    compensate: ['undo', 'rollback', 'revert', 'compensating', 'compensations'],
    lease: ['lock', 'fence', 'fencingToken', 'leaseToken'],
    waitMs: ['wait', 'timeout', 'timeoutMs'],
    bytesMax: ['maxBytes'],
    since: ['position', 'version', 'after', 'revision', 'startRevision'],
    sinceMs: ['since'],
    windowSeconds: ['window'],
    readsPerSecond: ['reads'],
    writesPerSecond: ['writes'],
    dataBytes: ['data'],
    gte: ['prefix', 'start', 'from'],
    lt: ['prefix', 'end', 'to'],
  }),
);

/** Bounds the cache of unknown names of one kind of call; further names are not examined. */
const examinedMax = 256;
/** Shorter options lie within one edit of too many other words. */
const misspelledLengthMin = 4;

const warned = new Set<string>();

/** The options of one kind of call. */
export class OptionNames {
  readonly #names: readonly string[];
  /** The names, and unknown ones that were examined. */
  readonly #quiet: Set<string>;

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#quiet = new Set(names);
  }

  /** Emits one process warning for each near miss, however often it is passed. */
  warnOf(options: object): void {
    for (const name in options) {
      if (this.#quiet.has(name) || this.#quiet.size >= examinedMax) continue;
      this.#quiet.add(name);
      const advice = this.#adviceOn(name);
      if (advice !== null) warnOnce(`Themis ignores the option ${name}; ${advice}`);
    }
  }

  /**
   * Throws THEMIS_CONFIG_INVALID for a near miss, in calls where ignoring it would destroy data.
   */
  refuse(options: object): void {
    for (const name in options) {
      const advice = this.#names.includes(name) ? null : this.#adviceOn(name);
      if (advice === null || Reflect.get(options, name) === undefined) continue;
      throw new ThemisError('THEMIS_CONFIG_INVALID', `There is no option ${name}; ${advice}`);
    }
  }

  /** The options that this name probably stands for. */
  meantBy(name: string): string[] {
    const meant = this.#names.filter((known) => synonyms.get(known)?.includes(name));
    if (meant.length > 0) return meant;
    const isNear = (known: string) =>
      known.length >= misspelledLengthMin || known === name.toLowerCase();
    const nearest = nearestWord(name, this.#names.filter(isNear));
    // `version` and `absent` are words of their own, which hooks may use.
    const isWord = nearest?.toLowerCase() === `if${name}`;
    return nearest === null || isWord ? [] : [nearest];
  }

  #adviceOn(name: string): string | null {
    const meant = this.meantBy(name);
    return meant.length === 0 ? null : `did you mean ${meant.join(' and ')}?`;
  }
}

export function warnOnce(message: string): void {
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { type: 'ThemisWarning', code: 'THEMIS_OPTION_IGNORED' });
}

const common = ['keyEncoding', 'valueEncoding', 'signal', 'sublevel'];
const write = ['ttlMs', 'expiresMs', 'ifAbsent', 'ifVersion', 'lease', 'sync', ...common];
const bounds = ['gte', 'gt', 'lt', 'lte'];
const range = [...bounds, 'limit', 'reverse', 'snapshot', 'keys', 'values'];
const transaction = ['timeoutMs', 'attemptsMax', 'protocol', 'isolation', 'lease'];

export const optionNames = {
  read: new OptionNames([...common, 'snapshot']),
  write: new OptionNames([...write, 'type', 'key', 'value']),
  range: new OptionNames([...common, ...range, 'largeValues', 'expiries']),
  watch: new OptionNames([...common, ...bounds, 'since']),
  putStream: new OptionNames([...write, 'bytesMax']),
  getStream: new OptionNames([...common, 'snapshot', 'start', 'end']),
  transaction: new OptionNames([...transaction, 'signal']),
  events: new OptionNames(['sinceMs', 'level', 'limit', 'signal']),
  lease: new OptionNames(['ttlMs', 'waitMs', 'holder', 'signal']),
  sublevel: new OptionNames(['keyEncoding', 'valueEncoding', 'separator', 'ttlMs']),
  other: new OptionNames(['signal', 'onProgress', 'spare', 'key', 'id', 'bytesPerSecond']),
} as const;
