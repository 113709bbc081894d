// sessions.mjs
import { callbackify } from 'node:util';

/** A store for express-session and @fastify/session. An unused session ends after `ttlMs`. */
export function sessionStore(db, ttlMs) {
  const sessions = db.sublevel('sessions', { valueEncoding: 'json', ttlMs });
  return {
    get: callbackify((id) => sessions.get(id)),
    set: callbackify((id, session) => sessions.put(id, session)),
    destroy: callbackify((id) => sessions.del(id)),
    // Express and Fastify renew a session by these two, so that no request undoes a logout.
    touch: callbackify((id, { cookie }) =>
      sessions.update(id, (session) => session && { ...session, cookie }, { ttlMs }),
    ),
    compareAndSet: callbackify((id, generation, session) =>
      sessions.transaction(async (tx) => {
        const old = await tx.get(id);
        if (!old || (old.__fastifySessionMetadata?.generation ?? id) !== generation) {
          throw Object.assign(new Error('the session has ended'), { code: 'ENOENT' });
        }
        await tx.put(id, session);
      }),
    ),
  };
}
