/** Whether the console's certificate allows an action. For plans only: the nodes check the calls. */
import { prefixOfApplication } from '../../../modules/collection/index.ts';
import type { Role } from '../../../network/security/index.ts';
import type { ConsoleAction } from '../model.ts';
import type { CertificateRights } from './target.ts';

const rolesNeeded: Readonly<Record<ConsoleAction['kind'], readonly Role[]>> = {
  drain: ['admin'],
  leave: ['admin'],
  stay: ['admin'],
  fence: ['admin'],
  move: ['admin'],
  split: ['admin'],
  repair: ['read', 'write'],
  scrub: ['read', 'write'],
  resolve: ['read', 'write'],
  resume: ['read', 'write'],
  retry: ['read', 'write'],
  backup: ['read'],
};

/** The refusal, or null. */
export function lackOfRights(action: ConsoleAction, rights: CertificateRights): string | null {
  const { roles, confinement } = rights;
  const lacking = (holds: (role: Role) => boolean, where = ''): string | null => {
    const missing = rolesNeeded[action.kind].filter((role) => !holds(role));
    if (missing.length === 0) return null;
    return `This needs a certificate with the role ${missing.join(' and ')}${where}; start the console with one.`;
  };
  if (confinement === null) return lacking((role) => roles.has(role));
  // A confined client sees only its own transactions.
  if (action.kind === 'resolve') return null;
  if (!('application' in action)) {
    return 'This needs a certificate that is not confined to sublevels; start the console with one.';
  }
  const prefix = prefixOfApplication(action.application);
  return lacking((role) => confinement.allows([role], prefix), ` in ${action.application}`);
}
