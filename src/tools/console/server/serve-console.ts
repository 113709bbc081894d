/**
 * The routes of the console. All below /api but the first need the secret of a login.
 *
 *   GET  /, /page.js, /page.css, /icon.svg   the page, which holds no data
 *   POST /api/session  { token }             signs a browser in
 *   GET  /api/<view>                         see ConsoleViews
 *   POST /api/plan     ConsoleAction         describes the consequences
 *   POST /api/run      { plan }              starts the action of a plan
 */
import { isAbsolute, join } from 'node:path';
import { MiB, must, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { nodeBackgroundFiles, packageFolder, type Timers } from '../../../runtime/io/index.ts';
import type { ConsoleAction, ConsoleViews } from '../model.ts';
import { ConsoleActions, type ConsoleActionsDeps } from './actions.ts';
import { type ConsoleReply, type ConsoleRequest, jsonReply, listenOnLoopback } from './http.ts';
import { BrowserLogins } from './logins.ts';
import { SharedCalls, type ViewDeps, viewReaders } from './views.ts';

export interface ConsoleDeps extends ConsoleActionsDeps, ViewDeps {
  readonly timers: Timers;
  /** 0 lets the system choose. */
  readonly port: number;
  /** Called with a new sign-in URL when a browser has used the previous one. */
  readonly signedIn: (nextUrl: string) => void;
}

export interface RunningConsole {
  /** The token is in the fragment, which a browser does not send or put into a `Referer`. */
  readonly url: string;
  close(): Promise<void>;
}

const assetTypes = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
};

async function readAssets(): Promise<ReadonlyMap<string, ConsoleReply>> {
  const assets = new Map<string, ConsoleReply>();
  for (const [name, type] of Object.entries(assetTypes)) {
    const path = join(packageFolder, 'dist/bundle/console', name);
    const body = must(await nodeBackgroundFiles().read(path, MiB), `the package has ${path}`);
    assets.set(name === 'index.html' ? 'GET /' : `GET /${name}`, { type, body });
  }
  return assets;
}

/** Throws THEMIS_PORT_UNAVAILABLE. */
export async function serveConsole(deps: ConsoleDeps): Promise<RunningConsole> {
  const assets = await readAssets();
  const logins = new BrowserLogins();
  const actions = new ConsoleActions(deps);
  const views = viewReaders(deps, () => actions.jobs);
  const calls = new SharedCalls(deps.timers, deps.target);
  const url = (): string => `${listener.origin}/#token=${logins.token}`;

  const answer = async (route: string, request: ConsoleRequest): Promise<unknown> => {
    if (route === 'POST /api/session') {
      const secret = logins.signIn(textIn(await request.json(), 'token'));
      deps.signedIn(url());
      return { secret };
    }
    if (request.path.startsWith('/api/')) logins.check(request.bearer);
    if (route === 'POST /api/run') return actions.run(textIn(await request.json(), 'plan'));
    if (route === 'POST /api/plan') {
      const action = actionOf(await request.json());
      return calls.call(JSON.stringify(action), () => actions.plan(action));
    }
    const [, view = ''] = /^GET \/api\/(\w+)$/.exec(route) ?? [];
    if (!Object.hasOwn(views, view)) {
      throw new ThemisError('THEMIS_KEY_NOT_FOUND', 'The console has no such page.');
    }
    const read = views[view as keyof ConsoleViews];
    return calls.call(`${view}?${request.query}`, () => read(request.query));
  };

  const listener = await listenOnLoopback(deps.port, async (request) => {
    const route = `${request.method} ${request.path}`;
    return assets.get(route) ?? jsonReply(await answer(route, request));
  });
  return {
    url: url(),
    async close() {
      await listener.close();
      await actions.close();
    },
  };
}

type JsonFields = Readonly<Record<string, unknown>>;

/** Validates the action in the body of a request. Throws THEMIS_USAGE. */
function actionOf(body: JsonFields): ConsoleAction {
  const { kind } = body;
  const number = (name: string): number => {
    const value = body[name];
    if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) return value;
    throw usageError(`"${name}" must be a whole number from 1 on.`);
  };
  switch (kind) {
    case 'drain':
    case 'leave':
    case 'stay':
    case 'fence':
      return { kind, node: number('node') };
    case 'move':
      return { kind, shard: number('shard'), from: number('from'), to: number('to') };
    case 'split':
      return { kind, shard: number('shard') };
    case 'repair':
    case 'scrub':
      return { kind };
    case 'resolve':
      return { kind, id: textIn(body, 'id') };
    case 'resume':
      return { kind, id: textIn(body, 'id'), ...applicationIn(body) };
    case 'retry':
      return { kind, queue: textIn(body, 'queue'), id: textIn(body, 'id'), ...applicationIn(body) };
    case 'backup': {
      const folder = textIn(body, 'folder');
      if (isAbsolute(folder) && !folder.includes('\0')) return { kind, folder };
      throw usageError('Give the folder as a path that begins with /.');
    }
    default:
      throw usageError(`There is no action ${JSON.stringify(kind)}.`);
  }
}

function applicationIn(body: JsonFields): { application?: string } {
  return (body['application'] ?? '') === '' ? {} : { application: textIn(body, 'application') };
}

/** Throws THEMIS_USAGE. */
function textIn(body: JsonFields, name: string): string {
  const value = body[name];
  if (typeof value === 'string' && value !== '') return value;
  throw usageError(`"${name}" must be a string that is not empty.`);
}
