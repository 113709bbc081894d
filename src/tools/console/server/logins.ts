/**
 * Sign-in of browsers. The printed token is exchanged once for a secret that the page sends as a
 * bearer token. No cookie is used: a browser sends cookies to every port of a host, and on its own.
 */
import { createHash, randomBytes } from 'node:crypto';
import { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

const advice = 'open the newest address that themis console has printed';

export function newSecret(): string {
  return randomBytes(24).toString('base64url');
}

/** Secrets are compared by digest, so the time of a comparison reveals nothing about them. */
function digestOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

export class BrowserLogins {
  #token = newSecret();
  #digests: string[] = [];

  /** Valid for one `signIn`. */
  get token(): string {
    return this.#token;
  }

  /** Returns the secret of a new login. Throws THEMIS_UNAUTHENTICATED. */
  signIn(token: string): string {
    if (digestOf(token) !== digestOf(this.#token)) {
      throw new ThemisError('THEMIS_UNAUTHENTICATED', `This token is wrong or used; ${advice}.`);
    }
    this.#token = newSecret();
    const secret = newSecret();
    this.#digests = [...this.#digests, digestOf(secret)].slice(-limits.consoleRecordsMax);
    return secret;
  }

  /** Throws THEMIS_UNAUTHENTICATED. */
  check(secret: string): void {
    if (this.#digests.includes(digestOf(secret))) return;
    throw new ThemisError('THEMIS_UNAUTHENTICATED', `This browser is not signed in; ${advice}.`);
  }
}
