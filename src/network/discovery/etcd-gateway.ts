/**
 * etcd's API over its JSON gateway (`/v3/...`, since etcd 3.4). Keys and values are in base64, and
 * 64-bit numbers are strings. Several hosts are members of one etcd cluster: any of them answers.
 */
import { codeOf, isThemisError, messageOf, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BackgroundFiles, JsonCalls, TimerHandle, Timers } from '../../runtime/io/index.ts';
import { type EtcdAddress, type EtcdSecrets, readEtcdSecrets } from './etcd-address.ts';

export interface EtcdDeps {
  readonly calls: JsonCalls;
  readonly files: BackgroundFiles;
  readonly timers: Timers;
}

interface EtcdRequest {
  readonly path: string;
  readonly body: object;
  readonly secrets: EtcdSecrets;
}

interface EtcdAnswer {
  readonly first: unknown;
  readonly rest: AsyncGenerator<unknown, void, undefined>;
}

export class EtcdGateway {
  readonly #deps: EtcdDeps;
  readonly #address: EtcdAddress;
  /** The index of the member that answered last. */
  #current = 0;
  #token: string | undefined;

  constructor(deps: EtcdDeps, address: EtcdAddress) {
    this.#deps = deps;
    this.#address = address;
  }

  /** Sends a request, and returns the first JSON value of the response. */
  async call(path: string, body: object, signal: AbortSignal): Promise<unknown> {
    for await (const value of this.stream(path, body, signal)) return value;
    return undefined;
  }

  /**
   * Yields the JSON values, at least one, of the member that answers first. The request may be sent
   * to several members. Throws THEMIS_CONFIG_INVALID if etcd refuses it, and THEMIS_UNAVAILABLE if
   * no member answers.
   */
  async *stream(path: string, body: object, signal: AbortSignal): AsyncGenerator<unknown> {
    // Read for each call, so that the files can be replaced.
    const secrets = await readEtcdSecrets(this.#address, this.#deps.files);
    const controllers = this.#address.hosts.map(() => new AbortController());
    const abort = (): void => {
      for (const controller of controllers) controller.abort();
    };
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    try {
      const { first, rest } = await this.#race({ path, body, secrets }, controllers);
      yield first;
      yield* rest;
    } finally {
      signal.removeEventListener('abort', abort);
      abort();
    }
  }

  /** Asks the next member whenever one fails or is slow, and aborts the others when one answers. */
  #race(request: EtcdRequest, controllers: readonly AbortController[]): Promise<EtcdAnswer> {
    const unasked = controllers.map((_, at) => (this.#current + at) % controllers.length);
    const failures: unknown[] = [];
    let timer: TimerHandle | undefined;
    return new Promise<EtcdAnswer>((resolve, reject) => {
      const askNext = (): void => {
        timer?.cancel();
        const index = unasked.shift();
        if (index === undefined) return;
        const own = must(controllers[index], 'each member has a controller');
        timer = this.#deps.timers.after(limits.etcdMemberMs, askNext);
        this.#ask(index, request, own.signal).then((answer) => {
          if (own.signal.aborted) return failed(own.signal.reason);
          unasked.length = 0;
          this.#current = index;
          for (const other of controllers) if (other !== own) other.abort();
          resolve(answer);
        }, failed);
      };
      const failed = (error: unknown): void => {
        failures.push(error);
        // Members share their users, so one refusal stands for all.
        if (isRefusal(error)) reject(error);
        else if (failures.length === controllers.length) reject(unanswered(failures));
        else askNext();
      };
      askNext();
    }).finally(() => {
      unasked.length = 0;
      timer?.cancel();
    });
  }

  async #ask(index: number, request: EtcdRequest, signal: AbortSignal): Promise<EtcdAnswer> {
    const { login, secureContext } = request.secrets;
    const post = async (path: string, body: object, token?: string): Promise<EtcdAnswer> => {
      const url = new URL(path, this.#address.hosts[index]);
      const rest = this.#deps.calls.post(url, body, signal, { token, secureContext });
      const { done, value } = await rest.next();
      if (done !== true && isOfEtcd(value)) return { first: value, rest };
      await rest.return();
      const what = done === true ? 'closed the connection' : 'does not answer as etcd does';
      throw new ThemisError('THEMIS_UNAVAILABLE', `${url.host} ${what}.`);
    };
    const kept = this.#token;
    if (login === null || kept !== undefined) {
      try {
        return await post(request.path, request.body, kept);
      } catch (error) {
        // Drop the token after any error: an etcd restored from a backup hangs on a newer token.
        if (this.#token === kept) this.#token = undefined;
        // Tokens expire, and a member that restarts drops them.
        if (login === null || !isRefusal(error)) throw error;
      }
    }
    const token = await post('/v3/auth/authenticate', login).then(tokenOf, withoutAuthentication);
    this.#token = token;
    return post(request.path, request.body, token);
  }
}

async function tokenOf({ first, rest }: EtcdAnswer): Promise<string> {
  await rest.return();
  return String(member(first, 'token'));
}

/** gRPC's FAILED_PRECONDITION. A wrong user or password is INVALID_ARGUMENT. */
const authenticationDisabled = '9';

/** Continues without a token if authentication is still disabled, as etcd's own client does. */
function withoutAuthentication(error: unknown): undefined {
  if (!isThemisError(error) || codeOf(error.cause) !== authenticationDisabled) throw error;
  return undefined;
}

/** A single answer has a header; a message of a stream has a result or an error. */
function isOfEtcd(answer: unknown): boolean {
  return ['header', 'result', 'error'].some((name) => member(answer, name) !== undefined);
}

function isRefusal(error: unknown): boolean {
  return isThemisError(error, 'THEMIS_CONFIG_INVALID');
}

function unanswered(failures: readonly unknown[]): ThemisError {
  const message = `No member of etcd answers (${failures.map((error) => messageOf(error).trim()).join('; ')}).`;
  return new ThemisError('THEMIS_UNAVAILABLE', message, failures[0]);
}

/** Key and end of a range that holds all keys below `prefix`. */
export function rangeBelow(prefix: string): { readonly key: string; readonly range_end: string } {
  // '0' follows '/'.
  return { key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) };
}

export function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** A property of a JSON value, or undefined. The caller checks its type. */
export function member(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
}
