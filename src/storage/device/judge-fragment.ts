/** Verifies that bytes from any source are the expected fragment. */
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  damagedBlock,
  decodeFragment,
  type FragmentHeader,
  type FragmentName,
  fragmentFootprint,
  fragmentHeaderBytes,
} from './fragment.ts';

export interface ExpectedFragment extends FragmentName {
  readonly digest: number;
}

export type FragmentFailure =
  /** Its bytes are corrupt. */
  | { readonly kind: 'damaged'; readonly why: string }
  /** Another valid fragment is in its place. */
  | { readonly kind: 'absent'; readonly why: string }
  /** The read failed with the system error `code`. */
  | { readonly kind: 'failed'; readonly code: string; readonly why: string };

export type FragmentCheck =
  | { readonly kind: 'ok'; readonly header: FragmentHeader; readonly bytes: Uint8Array }
  | FragmentFailure;

interface FragmentCheckDeps {
  readonly kernel: Kernel;
  readonly clusterId: Uint8Array;
}

/** Checks a whole fragment, `length` bytes from `at` on, against the manifest. */
export function judgeFragment(
  deps: FragmentCheckDeps,
  found: { readonly bytes: Uint8Array; readonly at: number; readonly length: number },
  expected: ExpectedFragment,
): FragmentCheck {
  const { bytes, at, length } = found;
  const read = expectedHeader(deps, bytes, at, expected);
  if (read.kind !== 'valid') return read;
  const { header } = read;
  if (fragmentFootprint(header.bytes) !== length) {
    return { kind: 'absent', why: `a fragment of ${header.bytes} bytes lies there` };
  }
  const problem = wholeFragmentProblem(deps.kernel, bytes, at, header.bytes);
  if (problem !== null) return damaged(problem);
  return { kind: 'ok', header, bytes: bytes.subarray(at, at + length) };
}

/** The header at `at`, if it belongs to the expected fragment. */
export function expectedHeader(
  { kernel, clusterId }: FragmentCheckDeps,
  bytes: Uint8Array,
  at: number,
  expected: ExpectedFragment,
): { readonly kind: 'valid'; readonly header: FragmentHeader } | FragmentFailure {
  const decoded = decodeFragment(kernel, bytes, at);
  if (decoded.kind === 'bad') return damaged('its header fails its checksum');
  if (decoded.kind === 'newer') {
    const why = `its format is ${decoded.version}; open it with a newer Themis`;
    return { kind: 'failed', code: 'THEMIS_FORMAT_NEWER', why };
  }
  const { header } = decoded;
  const named =
    header.blob === expected.blob &&
    header.stripe === expected.stripe &&
    header.number === expected.number;
  if (!named) {
    const name = `fragment ${header.number} of stripe ${header.stripe} of blob ${header.blob}`;
    return { kind: 'absent', why: `${name} lies there` };
  }
  if (Buffer.compare(header.clusterId, clusterId) !== 0) {
    return { kind: 'absent', why: 'a fragment of another cluster lies there' };
  }
  if (header.digest !== expected.digest) {
    return { kind: 'absent', why: 'a fragment of that name with another digest lies there' };
  }
  return { kind: 'valid', header };
}

/**
 * Checks the data of a fragment that lies whole at `at`, after a valid header; returns the problem,
 * or null.
 */
export function wholeFragmentProblem(
  kernel: Kernel,
  source: Uint8Array,
  at: number,
  bytes: number,
): string | null {
  const start = at + fragmentHeaderBytes;
  const data = { bytes: source, at: start };
  const block = damagedBlock(kernel, source, at, data, { from: 0, to: bytes });
  if (block >= 0) return `block ${block} has another checksum`;
  for (let end = start + bytes; end < at + fragmentFootprint(bytes); end++) {
    if (source[end] !== 0) return 'the zeros at its end are none';
  }
  return null;
}

export function damaged(why: string): FragmentFailure {
  return { kind: 'damaged', why };
}
