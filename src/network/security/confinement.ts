/**
 * The sublevels to which a client's roles are confined.
 *
 * The sublevel `shop` is all keys that begin with `!shop!`, and `shop/orders` is its nested
 * sublevel, `!shop!!orders!`. Keys are compared as latin1 strings, which sort like their bytes.
 */
import { createHash } from 'node:crypto';
import { sublevelBounds, ThemisError } from '../../runtime/base/index.ts';
import { type CertificateIdentity, identityText, type Role, sublevelsText } from './identity.ts';
import { type Right, rolesIn } from './rights.ts';

type ClientIdentity = Extract<CertificateIdentity, { kind: 'client' }>;

interface GrantedSublevel {
  readonly prefix: string;
  /** The first key after the sublevel. It is not in the sublevel. */
  readonly end: string;
  readonly roles: ReadonlySet<Role>;
}

/** Of base64url, so 96 bits. */
const ownerCharacters = 16;

/** The advice of a refusal whose cause is a role, and not a sublevel. */
export function lackingText(roles: readonly Role[]): string {
  return `It lacks the role ${roles.join(' and the role ')} there; use a certificate that has it`;
}

export class Confinement {
  readonly identity: ClientIdentity;
  /**
   * Stands for the client's name in its transactions' names and in the records of its write
   * sessions and staged values. It is no secret, and survives a rotation of the certificate.
   */
  readonly owner: string;
  /** The names of the sublevels in which it has the role `write`. */
  readonly writable: readonly string[];
  readonly #sublevels: readonly GrantedSublevel[];

  /** Null unless the identity is confined. */
  static of(identity: CertificateIdentity): Confinement | null {
    return identity.kind === 'client' && identity.sublevels ? new Confinement(identity) : null;
  }

  private constructor(identity: ClientIdentity) {
    this.identity = identity;
    const hash = createHash('sha256').update(identity.name).digest('base64url');
    this.owner = `${hash.slice(0, ownerCharacters)}_`;
    this.#sublevels = Array.from(identity.sublevels ?? [], ([name, roles]) => {
      return { ...sublevelBounds(name), roles };
    });
    this.writable = [...(identity.sublevels ?? [])].flatMap(([name, roles]) => {
      return roles.has('write') ? name : [];
    });
  }

  /** Throws THEMIS_PERMISSION_DENIED unless the right consists of roles that hold somewhere. */
  requireRoles(what: string, right: Right | null): void {
    const roles = rolesIn(right);
    if (this.#holds(roles, () => true)) return;
    const lacking = roles.filter((role) => !this.#holds([role], () => true));
    throw this.refusal(what, lacking.length > 0 ? lackingText(lacking) : 'It needs other roles');
  }

  /** Whether the roles hold for a key, or for the name of a lease. */
  allows(roles: readonly Role[], name: string): boolean {
    return this.#holds(roles, ({ prefix }) => name.startsWith(prefix));
  }

  /** Whether the roles hold for all keys from `low` until before `end`. */
  allowsUntil(roles: readonly Role[], low: string, end: string): boolean {
    return this.#holds(roles, (one) => {
      return low.startsWith(one.prefix) && (end === one.end || end.startsWith(one.prefix));
    });
  }

  /** `what` is what the client has asked for, and must show no data of others. */
  refusal(what: string, advice = this.#optionAdvice): ThemisError {
    const { identity } = this;
    const message =
      `${identityText(identity)} is confined to the sublevels ${sublevelsText(identity)}, and ` +
      `may not use ${what}. ${advice}.`;
    const sublevels = [...(identity.sublevels?.keys() ?? [])];
    return new ThemisError('THEMIS_PERMISSION_DENIED', `The ${message}`, undefined, { sublevels });
  }

  refusalOfCall(call: string): ThemisError {
    return this.refusal(call, 'That needs a certificate without sublevels');
  }

  /** The likely cause of a refused key is a program or command that names no sublevel. */
  get #optionAdvice(): string {
    const [name] = [...this.writable, ...(this.identity.sublevels?.keys() ?? [])];
    return (
      `Name one of them, as in connect(nodes, { sublevel: '${name}' }) or --sublevel ${name}, or ` +
      'use another certificate'
    );
  }

  /** A nested sublevel also has the roles of its parent. No list of roles is empty. */
  #holds(roles: readonly Role[], isIn: (sublevel: GrantedSublevel) => boolean): boolean {
    const holds = (role: Role) => this.#sublevels.some((one) => one.roles.has(role) && isIn(one));
    return roles.length > 0 && roles.every(holds);
  }
}
