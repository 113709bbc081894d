/** Gives a code to the error that ends a node. */
import { messageOf, ThemisError } from '../../runtime/base/index.js';
import type { NodeFailure } from './node.js';

/** An error without a code is a defect of Themis. */
export function nodeFailure(error: unknown): NodeFailure {
  return hasCode(error) ? error : new ThemisError('THEMIS_ASSERTION', messageOf(error), error);
}

function hasCode(error: unknown): error is NodeFailure {
  return error instanceof Error && 'code' in error && typeof error.code === 'string';
}
