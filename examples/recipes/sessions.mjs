// sessions.mjs
import * as sessions from 'themis-engine/session';

/** `ttlMs` ends an unused session whose cookie has no expiry. */
export const sessionStore = (db, ttlMs) => sessions.sessionStore(db, { ttlMs });
