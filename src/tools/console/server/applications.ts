/** The applications of a store, and those that the console's certificate may use. */
import { applicationView, type Themis } from '../../../api/database/index.ts';
import { prefixOfApplication } from '../../../modules/collection/index.ts';
import type { Confinement } from '../../../network/security/index.ts';
import { ThemisError, usageError } from '../../../runtime/base/index.ts';
import { withHandle } from '../../../runtime/io/index.ts';
import type { SublevelRow } from '../model.ts';
import type { ConsoleTarget } from './target.ts';

/** The names that the option `sublevel` takes. */
const applicationName = /^[#%-.0-~][#-.0-~]*(?:\/[#%-.0-~][#-.0-~]*)*$/;

export function isApplication(name: string): boolean {
  return applicationName.test(name);
}

function sublevelNamed(application: string): SublevelRow {
  return { application, prefix: prefixOfApplication(application) };
}

/** Runs `use` as a program with this option `sublevel`; without one for an empty string. */
export async function inApplication<T>(
  target: ConsoleTarget,
  application: string | undefined,
  use: (store: Themis) => Promise<T>,
): Promise<T> {
  if (!application) return target.withStore(use);
  if (!isApplication(application)) {
    throw usageError(`No application can have the name ${JSON.stringify(application)}.`);
  }
  return target.withStore((store) => withHandle(applicationView(store, application), use));
}

export async function confinementOf({ cluster }: ConsoleTarget): Promise<Confinement | null> {
  return (await cluster?.rights())?.confinement ?? null;
}

/** Leaves out a sublevel that lies in another readable one. */
export function readableSublevels(confinement: Confinement): SublevelRow[] {
  const granted = Array.from(confinement.identity.sublevels?.keys() ?? [], sublevelNamed);
  return granted.filter(({ prefix }) => {
    const isNested = confinement.allows(['read'], prefix.slice(0, -1));
    return confinement.allows(['read'], prefix) && !isNested;
  });
}

/** The nodes would refuse the read, too, but with advice for programs and commands. */
export async function checkReadable(target: ConsoleTarget, prefix: string): Promise<void> {
  const confinement = await confinementOf(target);
  if (confinement === null || confinement.allows(['read'], prefix)) return;
  const prefixes = readableSublevels(confinement).map((one) => one.prefix);
  const keys =
    prefixes.length === 0 ? 'no keys' : `only keys that begin with ${prefixes.join(' or ')}`;
  throw new ThemisError('THEMIS_PERMISSION_DENIED', `The console's certificate may read ${keys}.`);
}
