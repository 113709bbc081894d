/**
 * bench/service: what a service does with its store: queries by indexes, and jobs.
 * May import: harness, and src.
 */
export { runServiceSuite } from './suite.ts';
