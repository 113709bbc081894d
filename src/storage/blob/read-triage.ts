/** Classifies the failures of a read: damaged, moved meanwhile, or lost. */
import { must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FragmentLocation, FragmentName } from '../device/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import type { Manifest } from './manifest.ts';
import { type Piece, planPiece } from './piece-plan.ts';
import type { FragmentFinding } from './read-pieces.ts';
import type { StripeRange } from './stripe-layout.ts';

export interface TriageDeps {
  readonly devices: Pick<BlobDevices, 'locate' | 'readPlace' | 'reportReadFailure'>;
  /** Called for each read that cannot use the fragment. */
  readonly damaged: (name: FragmentName) => void;
}

/** The attempts to read one range. Each plan leaves out the fragments that have failed so far. */
export class ReadAttempts {
  readonly #deps: TriageDeps;
  readonly #manifest: Manifest;
  readonly #range: StripeRange;
  /** By the number of the fragment. */
  readonly #failed = new Map<number, FragmentFinding & { place: FragmentLocation }>();
  #count = 0;

  constructor(deps: TriageDeps, manifest: Manifest, range: StripeRange) {
    this.#deps = deps;
    this.#manifest = manifest;
    this.#range = range;
  }

  /** Null if too few fragments are left without the avoided devices. */
  plan(avoided: ReadonlySet<number | undefined> = new Set()): Piece | null {
    if (this.#count >= this.#manifest.parity + limits.blobReadAttempts) return null;
    return planPiece(this.#deps.devices, this.#manifest, this.#range, (number, place) => {
      const hasFailed = isSamePlace(place, this.#failed.get(number)?.place ?? null);
      return !hasFailed && !avoided.has(place.device);
    });
  }

  /** True if the piece was read. Reports damage, unless the fragment has moved since the plan. */
  judge({ blob, stripe, sources }: Piece, findings: readonly FragmentFinding[]): boolean {
    const { devices, damaged } = this.#deps;
    this.#count += 1;
    for (const finding of findings) {
      const { number, why } = finding;
      const source = sources.find((one) => one.number === number);
      const { place } = must(source, 'a finding is about a source');
      if (!isSamePlace(place, devices.locate(blob, stripe, number))) continue;
      this.#failed.set(number, { ...finding, place });
      if (finding.kind === 'failed') devices.reportReadFailure(place.device, finding.code, why);
      damaged({ blob, stripe, number });
    }
    return findings.length === 0;
  }

  /** THEMIS_BLOB_LOST with the state of each missing fragment. */
  lost(): ThemisError {
    const [{ blob, data, parity }, { stripe }] = [this.#manifest, this.#range];
    const missing: string[] = [];
    for (let number = 0; number < data + parity; number++) {
      const place = this.#deps.devices.locate(blob, stripe, number);
      const found = this.#failed.get(number);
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
}

export function isSamePlace(a: FragmentLocation | null, b: FragmentLocation | null): boolean {
  if (a === null || b === null) return a === b;
  return a.device === b.device && a.volume === b.volume && a.offset === b.offset;
}
