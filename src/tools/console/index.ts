/**
 * console: the pages for operators.
 *
 *   server/   the web server of `themis console`: sign-in, views, plans and actions
 *   page/     the page; it runs in a browser and is bundled on its own
 *   model     the data that they exchange
 *
 * Invariants: the console has the rights of the operator who started it and no others; an action
 * runs only after its plan was shown, and while that plan holds. May import: earlier groups.
 */
export { serveConsole } from './server/serve-console.ts';
export type { ClusterControl, ConsoleTarget, StoreBorrower } from './server/target.ts';
