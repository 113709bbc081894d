/** Deno imitates Node.js, also in `process.versions.node`, but differs in files and threads. */

export const isDeno = process.versions['deno'] !== undefined;
