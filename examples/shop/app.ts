// The shop's routes, with sessions, a rate limit, and a status for each kind of error.
import { randomUUID } from 'node:crypto';
import express, { type ErrorRequestHandler, type Request } from 'express';
import session from 'express-session';
import type { Themis } from 'themis-engine';
import { expressStore } from 'themis-engine/session';
import { rateLimit } from '../recipes/rate-limit.mjs';
import type { Shop, User } from './shop.ts';

declare module 'express-session' {
  interface SessionData {
    user: User;
  }
}

const statuses: Record<string, number> = {
  NOT_FOUND: 404,
  SOLD_OUT: 409,
  THEMIS_CURSOR_INVALID: 400,
  THEMIS_UNIQUE_CONFLICT: 409,
  THEMIS_OUTCOME_UNKNOWN: 503,
};

const refusal = (status: number, message: string) => Object.assign(new Error(message), { status });

function checked(name: string, value: unknown): string {
  if (typeof value === 'string' && value !== '' && value.length <= 200) return value;
  throw refusal(400, `${name} must have 1 to 200 characters`);
}

function userOf(request: Request): User {
  if (request.session.user === undefined) throw refusal(401, 'sign up first');
  return request.session.user;
}

const cursorOf = ({ query }: Request) => query['cursor']?.toString();

const answerError: ErrorRequestHandler = (error, _request, response, _next) => {
  const status = statuses[error.code] ?? error.status ?? (error.retryable ? 503 : 500);
  if (status >= 500) console.error(error);
  // The message of a unique index names the other record, which is not for this client.
  const isTaken = error.code === 'THEMIS_UNIQUE_CONFLICT';
  const message = isTaken ? `this ${error.hints.fields} is taken` : error.message;
  response.status(status).json({ error: status < 500 ? message : 'try again later' });
};

export async function createApp(db: Themis, shop: Shop) {
  // All instances must sign their cookies with one secret: the first instance chooses it.
  const secret = await db.sublevel('setup').update('secret', (known) => known ?? randomUUID());
  const store = expressStore(session, db, { ttlMs: 1_800_000 });
  const hit = rateLimit(db, 'posts', { limit: 10, windowMs: 60_000 });

  const app = express();
  app.get('/events', shop.serveEvents);
  app.get('/products', async (request, response) => {
    response.json(await shop.products(cursorOf(request)));
  });
  app.post('/*path', async (request, response, next) => {
    const { allowed, resetMs } = await hit(request.ip);
    if (allowed) return next();
    response.set('retry-after', String(Math.ceil((resetMs - Date.now()) / 1000)));
    response.status(429).json({ error: 'too many requests' });
  });
  app.use(express.json(), session({ secret, store, resave: false, saveUninitialized: false }));
  app.post('/users', async (request, response) => {
    const { email, city } = request.body ?? {};
    request.session.user = await shop.signUp(checked('email', email), checked('city', city));
    response.status(201).json(request.session.user);
  });
  app.post('/orders', async (request, response) => {
    const user = userOf(request);
    const product = checked('product', request.body?.product);
    const requestId = checked('Idempotency-Key', request.get('idempotency-key'));
    response.status(201).json(await shop.order(user, product, requestId));
  });
  app.get('/orders', async (request, response) => {
    response.json(await shop.ordersOf(userOf(request), cursorOf(request)));
  });
  return app.use(answerError);
}
