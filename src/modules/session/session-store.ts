/** Sessions as JSON with a TTL. After a logout the id has the value `false` for a day. */
import { isDeepStrictEqual } from 'node:util';
import { codeOf, durationMs, evictOldest, type TimeLength } from '../../runtime/base/index.ts';
import { globalTiming, queueMicrotask } from '../../runtime/io/index.ts';
import { type AnyDatabase, checkName, optionsAmong, wholeNumber } from '../common/index.ts';

export interface SessionStoreOptions {
  /** The sublevel. Default `sessions`. */
  readonly name?: string | undefined;
  /** A session whose cookie has no expiry ends after this time without a request. Default a day. */
  readonly ttlMs?: TimeLength | undefined;
}

/** The fields that the store reads. */
interface StoredSession {
  readonly cookie?: {
    readonly expires?: Date | string | null | undefined;
    readonly originalMaxAge?: number | null;
  };
  readonly __fastifySessionMetadata?: { readonly generation?: string };
}

/** The frameworks have their own types of sessions, and `never` fits each. */
type SessionCallback = (error: unknown, session?: never) => void;

export interface SessionStore {
  get(id: string, callback: SessionCallback): void;
  set(id: string, session: object, callback?: SessionCallback): void;
  destroy(id: string, callback?: SessionCallback): void;
  /** For Express: renews a session, and keeps the changes of other requests. */
  touch(id: string, session: object, callback?: SessionCallback): void;
  /** For Fastify: fails with ENOENT if the session has ended or has another generation. */
  compareAndSet(id: string, generation: string, session: object, callback: SessionCallback): void;
  /** Gives an array of all sessions, each with its `id`. */
  all(callback: SessionCallback): void;
  /** Gives the number of sessions. It reads them all. */
  length(callback: SessionCallback): void;
  /** Ends all sessions, as `destroy` does. */
  clear(callback?: SessionCallback): void;
}

const dayMs = 86_400_000;
/** A read renews a session once this part of its TTL has passed. */
const renewalPart = 0.01;
const pageSessions = 256;
/** Bounds on the sessions that are kept from their last read or write until their next write. */
const recentSessionsMax = 1_024;
const recentCharactersMax = 4_096;
const wrongAssumptions = ['THEMIS_VERSION_CONFLICT', 'THEMIS_ACROSS_SHARDS', 'ENOENT'];

/**
 * The store for express-session, whose module is the first argument. Throws THEMIS_CONFIG_INVALID.
 *
 * @example
 * app.use(session({ store: expressStore(session, db), secret, resave: false }));
 */
export function expressStore<Store extends object>(
  session: { readonly Store: abstract new () => Store },
  db: AnyDatabase,
  options?: SessionStoreOptions,
): Store {
  return Object.assign(Reflect.construct(session.Store, []), sessionStore(db, options));
}

/**
 * The store for @fastify/session. Throws THEMIS_CONFIG_INVALID.
 *
 * @example
 * fastify.register(fastifySession, { store: sessionStore(db), secret });
 */
export function sessionStore(db: AnyDatabase, options?: SessionStoreOptions): SessionStore {
  const { name = 'sessions', ttlMs: ttl = dayMs } = optionsAmong(options, ['name', 'ttlMs']);
  checkName(name, 'a store of sessions');
  const ttlMs = wholeNumber('ttlMs', durationMs(ttl), 1, 2 ** 41);
  const { use, write, end, each } = storedSessions(db, name, ttlMs);
  return {
    get: (id, callback) => answer(use(id), callback),
    set: (id, session, callback) =>
      answer(
        write(id, session, (_, own) => own),
        callback,
      ),
    destroy: (id, callback) => answer(end(id), callback),
    all(callback) {
      const all: object[] = [];
      const listed = each((id, session) => all.push({ ...session, id })).then(() => all);
      answer(listed, callback);
    },
    length: (callback) => answer(each(), callback),
    clear: (callback) => answer(each(end), callback),
    touch(id, session, callback) {
      answer(write(id, session, touched), callback);
    },
    compareAndSet(id, generation, session, callback) {
      const replace = (old: StoredSession | undefined, own: StoredSession): StoredSession => {
        if (old && (old.__fastifySessionMetadata?.generation ?? id) === generation) return own;
        // Fastify asks for this code.
        throw Object.assign(new RangeError('The session has ended or changed.'), {
          code: 'ENOENT',
        });
      };
      answer(write(id, session, replace), callback);
    },
  };
}

function storedSessions(db: AnyDatabase, name: string, ttlMs: number) {
  const encodings = { keyEncoding: 'utf8', valueEncoding: 'json' };
  const sessions = db.sublevel<string, StoredSession | false>(name, encodings);
  const { clock } = globalTiming();
  /** Logouts that are not durable yet. Without a callback, the next request may come that early. */
  const ending = new Set<string>();
  const recent: RecentReads = new Map();

  /** Fastify without `rolling` only reads a session that is in use. */
  async function use(id: string): Promise<StoredSession | undefined> {
    const entry = ending.has(id) ? undefined : await sessions.getEntry(id);
    if (!entry?.value) return undefined;
    const leftMs = (entry.expiresMs ?? Infinity) - clock.wallMs();
    if (withoutExpiry(entry.value) && leftMs < ttlMs * (1 - renewalPart)) {
      // A store that refuses writes still serves its sessions.
      await sessions.update(id, withoutExpiry, { ttlMs }).catch(warnOfFailure);
    } else keepRead(recent, id, entry.value, entry.version);
    return entry.value;
  }

  function end(id: string): Promise<void> {
    ending.add(id);
    return sessions.put(id, false, { ttlMs: dayMs }).finally(() => ending.delete(id));
  }

  /** Visits the sessions that have not ended, a page at a time. Resolves with their number. */
  async function each(visit?: (id: string, session: object) => unknown): Promise<number> {
    await using entries = sessions.iterator();
    for (let count = 0; ;) {
      const page = await entries.nextv(pageSessions);
      if (page.length === 0) return count;
      const visits = page.flatMap(([id, session]) => {
        return session === false || ending.has(id) ? [] : [visit?.(id, session)];
      });
      count += (await Promise.all(visits)).length;
    }
  }

  /**
   * `change` gets the live session, and returns undefined to leave it. The first try assumes that
   * the session is as this process last saw it, or new. That saves the round trip of a read.
   */
  async function write(
    id: string,
    given: StoredSession,
    change: (old: StoredSession | undefined, own: StoredSession) => StoredSession | undefined,
  ): Promise<void> {
    const own = copyOf(given);
    const options = lifetimeOf(own, ttlMs, clock.wallMs());
    const read = recent.get(id);
    recent.delete(id);
    try {
      const next = change(read?.json ? JSON.parse(read.json) : undefined, own);
      const condition = read ? { ifVersion: read.version } : { ifAbsent: true };
      const version = next && (await sessions.putVersioned(id, next, { ...options, ...condition }));
      if (next && version) return keepRead(recent, id, next, version);
    } catch (error) {
      if (!wrongAssumptions.includes(codeOf(error) ?? '')) throw error;
    }
    const unlessEnded = (old: StoredSession | false | undefined) => {
      const next = change(old || undefined, own);
      return old === false ? undefined : next;
    };
    await sessions.update(id, unlessEnded, options);
  }

  return outsideOf(sessions, { use, write, end, each });
}

/** A session belongs to its request, and not to a transaction that the request runs. */
function outsideOf<Calls extends Record<string, (...args: never[]) => unknown>>(
  level: { outside(work: () => unknown): unknown },
  calls: Calls,
): Calls {
  const wrapped = Object.entries(calls).map(([name, call]) => {
    return [name, (...args: never[]) => level.outside(() => call(...args))];
  });
  return Object.fromEntries(wrapped);
}

/** By id. As JSON, because a request changes the object that it has read; null if long. */
type RecentReads = Map<string, { readonly json: string | null; readonly version: number }>;

function keepRead(recent: RecentReads, id: string, session: StoredSession, version: number): void {
  const whole = JSON.stringify(session);
  const json = whole.length > recentCharactersMax ? null : whole;
  evictOldest(recent.set(id, { json, version }), recentSessionsMax);
}

function lifetimeOf({ cookie }: StoredSession, ttlMs: number, nowMs: number) {
  const expiresMs = Date.parse(String(cookie?.expires));
  const leftMs = Number.isNaN(expiresMs) ? ttlMs : expiresMs - nowMs;
  return { ttlMs: Math.min(Math.max(leftMs, 1), 2 ** 41) };
}

/** The request may go on changing its object. */
function copyOf(session: StoredSession): StoredSession {
  return JSON.parse(JSON.stringify(session));
}

function withoutExpiry(session: StoredSession | false | undefined): StoredSession | undefined {
  return session && !session.cookie?.expires ? session : undefined;
}

/** Express touches only a session that its request has not changed, apart from the cookie. */
function touched(old: StoredSession | undefined, own: StoredSession): StoredSession | undefined {
  const { cookie } = own;
  if (old === undefined || cookie === undefined) return old;
  const renewed = { ...old, cookie };
  const hasSameAge = old.cookie?.originalMaxAge === cookie.originalMaxAge;
  // Otherwise another request has saved it meanwhile, with another age: "remember me".
  return hasSameAge || isDeepStrictEqual(renewed, own) ? renewed : undefined;
}

/** A failure that has no callback becomes a warning of the process. */
function answer(work: Promise<unknown>, callback: SessionCallback = warnOfFailure): void {
  // Outside of the promise, so that an error of the callback is an uncaught one, as usual.
  work.then(
    (result) => queueMicrotask(() => callback(null, result as never)),
    (error: unknown) => queueMicrotask(() => callback(error)),
  );
}

function warnOfFailure(error: unknown): void {
  if (error !== null) process.emitWarning(error as Error);
}
