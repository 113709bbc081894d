/**
 * session: the entry point `themis-engine/session`, for express-session and @fastify/session.
 * Invariants: a session ends with its cookie, and no request undoes a logout.
 */
export {
  expressStore,
  type SessionStore,
  type SessionStoreOptions,
  sessionStore,
} from './session-store.ts';
