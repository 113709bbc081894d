/** A difference between replicas in words, for events and the command line. */
import { printableText } from '../../runtime/base/index.js';
import type { ReplicaDifference } from '../contract/index.js';
import { named } from './words.js';

const causeTexts = {
  data: 'other data than a quorum on',
  get: 'a get disagrees with a scan on',
  'no-quorum': 'no quorum for one value among',
} as const;

/** `3 keys from "a" to "c": other data than a quorum on node 2`. */
export function differenceText({ first, last, keys, nodes, cause }: ReplicaDifference): string {
  const shown = (key: string): string => `"${printableText(Buffer.from(key, 'hex'))}"`;
  const range =
    keys === 1 ? `key ${shown(first)}` : `${keys} keys from ${shown(first)} to ${shown(last)}`;
  return `${range}: ${causeTexts[cause]} ${named('node', nodes)}`;
}
