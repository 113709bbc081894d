/** The credentials of a bucket: the keys in the variables, or else those that the AWS SDK finds. */
import type { Agent } from 'node:https';
import { messageOf, ThemisError } from '../../base/index.ts';
import type { BucketKeys, BucketLocation } from '../../config/index.ts';
import { type Timers, within } from '../time/clock.ts';

type KeyProvider = () => Promise<BucketKeys>;

/** The SDK sets no time limit for a `credential_process`. */
const providerMs = 30_000;
const sources =
  'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or check the profile, the web identity, ' +
  'or the role of this container or machine';

/** Invariant: a provider is replaced only if it fails, or if the server refuses its keys. */
export class BucketCredentials {
  readonly #place: BucketLocation;
  readonly #timers: Timers;
  readonly #agent: Agent;
  #provider: KeyProvider;
  #renewal: Promise<BucketKeys> | null = null;

  constructor(place: BucketLocation, timers: Timers, agent: Agent) {
    this.#place = place;
    this.#timers = timers;
    this.#agent = agent;
    this.#provider = this.#newProvider();
  }

  /** Throws THEMIS_IO. */
  async get(): Promise<BucketKeys> {
    const provider = this.#provider;
    try {
      return await this.#ask(provider);
    } catch (error) {
      if (this.#provider === provider) this.#provider = this.#newProvider();
      throw error;
    }
  }

  /** Reads all sources again, and returns whether there are other keys now. Throws THEMIS_IO. */
  async renew(refused: BucketKeys): Promise<boolean> {
    if (!isSame(await this.get(), refused)) return true;
    this.#renewal ??= this.#replace().finally(() => {
      this.#renewal = null;
    });
    return !isSame(await this.#renewal, refused);
  }

  async #replace(): Promise<BucketKeys> {
    const provider = this.#newProvider();
    const keys = await this.#ask(provider);
    this.#provider = provider;
    return keys;
  }

  #newProvider(): KeyProvider {
    const keys = this.#place.keys();
    if (keys !== null) return async () => keys;
    let chain: KeyProvider | undefined;
    return async () => {
      const { providerChain } = await import('./bucket-sdk.ts');
      chain ??= providerChain(this.#agent, this.#place.region);
      return chain();
    };
  }

  async #ask(provider: KeyProvider): Promise<BucketKeys> {
    const answer = await within(this.#timers, providerMs, provider()).catch(messageOf);
    if (typeof answer === 'object') return answer;
    const why = answer ?? 'no answer in time';
    throw new ThemisError('THEMIS_IO', `there are no credentials (${why}); ${sources}`);
  }
}

function isSame(a: BucketKeys, b: BucketKeys): boolean {
  const fields = ['accessKeyId', 'secretAccessKey', 'sessionToken'] as const;
  return fields.every((field) => a[field] === b[field]);
}
