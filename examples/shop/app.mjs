// The shop's routes, with sessions, a rate limit, and a status for each kind of error.
import { randomUUID } from 'node:crypto';
import express from 'express';
import session from 'express-session';
import { rateLimit } from '../recipes/rate-limit.mjs';
import { sessionStore } from '../recipes/sessions.mjs';

const statuses = { NOT_FOUND: 404, EMAIL_TAKEN: 409, SOLD_OUT: 409, THEMIS_OUTCOME_UNKNOWN: 503 };

function checked(name, value) {
  if (typeof value === 'string' && value !== '' && value.length <= 200) return value;
  throw Object.assign(new Error(`${name} must have 1 to 200 characters`), { status: 400 });
}

function signedIn(request, response, next) {
  if (request.session.user === undefined) response.status(401).json({ error: 'sign up first' });
  else next();
}

function answerError(error, _request, response, _next) {
  const status = statuses[error.code] ?? error.status ?? (error.retryable ? 503 : 500);
  if (status >= 500) console.error(error);
  response.status(status).json({ error: status < 500 ? error.message : 'try again later' });
}

export async function createApp(db, shop) {
  // All instances must sign their cookies with one secret: the first instance chooses it.
  const secret = await db.sublevel('setup').update('secret', (known) => known ?? randomUUID());
  const store = Object.assign(new session.Store(), sessionStore(db, 1_800_000));
  const hit = rateLimit(db, 'posts', { limit: 10, windowMs: 60_000 });

  const app = express();
  app.get('/events', shop.serveEvents);
  app.get('/products', async (request, response) => {
    response.json(await shop.products(request.query.cursor));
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
  app.post('/orders', signedIn, async (request, response) => {
    const product = checked('product', request.body?.product);
    const requestId = checked('Idempotency-Key', request.get('idempotency-key'));
    response.status(201).json(await shop.order(request.session.user, product, requestId));
  });
  app.get('/orders', signedIn, async (request, response) => {
    response.json(await shop.ordersOf(request.session.user, request.query.cursor));
  });
  return app.use(answerError);
}
