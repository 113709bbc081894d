/** The one place of the engine that reads environment variables. */

export const environmentPrefix = 'THEMIS_';

/** A frozen copy of all variables that start with THEMIS_. */
export function environment(): Readonly<Record<string, string>> {
  const own: Record<string, string> = {};
  for (const [name, value] of Object.entries(process.env)) {
    if (name.startsWith(environmentPrefix) && value !== undefined) own[name] = value;
  }
  return Object.freeze(own);
}

/** The variable PATH: where other programs are looked for. */
export function searchPath(): string {
  return process.env['PATH'] ?? '';
}

/** The file of faults that `themis chaos` names to its own processes. */
export function faultsFile(): string {
  return process.env['CHAOS_FAULTS'] ?? '';
}
