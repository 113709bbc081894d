/** The one place of the engine that reads environment variables. */

/** The variable PATH: where other programs are looked for. */
export function searchPath(): string {
  return process.env['PATH'] ?? '';
}

/** The file of faults that `themis chaos` names to its own processes. */
export function faultsFile(): string {
  return process.env['CHAOS_FAULTS'] ?? '';
}
