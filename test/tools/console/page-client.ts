/** Calls a console's server as its page does. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type {
  ActionPlan,
  ConsoleAction,
  ConsoleJob,
  ConsoleViews,
} from '../../../src/tools/console/model.ts';

export interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A text is sent as it is. */
  readonly body?: unknown;
}

/** Polls until `read` returns something; the runner ends a test that waits forever. */
export async function eventually<T>(read: () => Promise<T | undefined | false>): Promise<T> {
  for (;;) {
    const value = await read();
    if (value !== undefined && value !== false) return value;
    await sleep(300);
  }
}

export class PageClient {
  readonly origin: string;
  #secret = '';

  static async signIn(url: string): Promise<PageClient> {
    const client = new PageClient(url);
    const { json } = await client.send('/api/session', { body: { token: url.split('=')[1] } });
    client.#secret = json.secret;
    return client;
  }

  constructor(url: string) {
    this.origin = new URL(url).origin;
  }

  async send(
    path: string,
    { body, headers, method = body === undefined ? 'GET' : 'POST' }: Sent = {},
  ) {
    const own = { authorization: `Bearer ${this.#secret}`, 'content-type': 'application/json' };
    const options = { method, headers: { ...own, ...headers }, agent: false };
    const sent = request(this.origin + path, options);
    sent.end(typeof body === 'string' ? body : JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const text = Buffer.concat(await response.toArray()).toString();
    const json = response.headers['content-type']?.includes('json') ? JSON.parse(text) : {};
    return {
      status: response.statusCode,
      headers: response.headers,
      text,
      json,
      code: json.error?.code,
    };
  }

  async view<Name extends keyof ConsoleViews>(
    name: Name,
    query: Record<string, string> = {},
  ): Promise<ConsoleViews[Name]> {
    const { status, text, json } = await this.send(`/api/${name}?${new URLSearchParams(query)}`);
    assert.is(status, 200, `${name}: ${text}`);
    return json;
  }

  async plan(action: ConsoleAction): Promise<ActionPlan> {
    const { status, text, json } = await this.send('/api/plan', { body: action });
    assert.is(status, 200, text);
    return json;
  }

  /** Plans an action, confirms it, and waits for its end. */
  async perform(action: ConsoleAction): Promise<ConsoleJob> {
    const number = await eventually(async () => {
      const { id, refusal } = await this.plan(action);
      assert.is(refusal, null);
      const { code, json, text } = await this.send('/api/run', { body: { plan: id } });
      assert.ok(code === undefined || code === 'THEMIS_PLAN_OUTDATED', text);
      return json.number as number | undefined;
    });
    return eventually(async () => {
      return (await this.view('jobs')).find(
        (job) => job.number === number && job.state !== 'running',
      );
    });
  }
}
