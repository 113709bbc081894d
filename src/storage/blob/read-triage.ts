/** Classifies the failures of a read: damaged, moved meanwhile, or lost. */
import { ThemisError } from '../../runtime/base/index.ts';
import type { FragmentLocation, FragmentName } from '../device/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import type { PiecePlan } from './piece-plan.ts';
import type { FragmentFinding } from './read-pieces.ts';

export interface TriageDeps {
  readonly devices: Pick<BlobDevices, 'locate' | 'reportReadFailure'>;
  /** Called once for each read that cannot use the fragment. */
  readonly damaged: (name: FragmentName) => void;
}

/** Reports damage. A fragment that has moved since the plan is not damaged. */
export function reportFindings(
  { devices, damaged }: TriageDeps,
  { piece, places }: PiecePlan,
  findings: readonly FragmentFinding[],
): void {
  const { blob, stripe } = piece;
  for (const finding of findings) {
    const { number, why } = finding;
    const place = places[number] ?? null;
    if (place === null || !isSamePlace(place, devices.locate(blob, stripe, number))) continue;
    if (finding.kind === 'failed') devices.reportReadFailure(place.device, finding.code, why);
    damaged({ blob, stripe, number });
  }
}

/** True if a new plan may succeed: this one skipped a device or is outdated. */
export function mayChange({ devices }: TriageDeps, { piece, places }: PiecePlan): boolean {
  return places.some((place, number) => {
    const isLeftOut = place !== null && piece.paths[number] === -1;
    const now = devices.locate(piece.blob, piece.stripe, number);
    return isLeftOut || !isSamePlace(place, now);
  });
}

/** THEMIS_BLOB_LOST with the state of each missing fragment. */
export function lostPiece(
  { devices }: TriageDeps,
  { piece }: PiecePlan,
  findings: readonly FragmentFinding[],
): ThemisError {
  const { blob, stripe, data, parity } = piece;
  const missing: string[] = [];
  for (let number = 0; number < data + parity; number++) {
    const place = devices.locate(blob, stripe, number);
    const found = findings.find((one) => one.number === number);
    if (place === null) missing.push(`fragment ${number} is on no usable device`);
    else if (found !== undefined) {
      const { kind, why } = found;
      missing.push(`fragment ${number} on device ${place.device} is ${kind} (${why})`);
    }
  }
  const message =
    `Blob ${blob} has lost more than ${parity} of the ${data + parity} fragments of stripe ` +
    `${stripe}: ${missing.join('; ')}. Bring missing devices back, or restore the value.`;
  return new ThemisError('THEMIS_BLOB_LOST', message);
}

export function isSamePlace(a: FragmentLocation | null, b: FragmentLocation | null): boolean {
  if (a === null || b === null) return a === b;
  return a.device === b.device && a.volume === b.volume && a.offset === b.offset;
}
