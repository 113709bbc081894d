/** The contestants of the suite `blob`, Themis first. */
import type { BlobContestant } from './contestant.ts';
import { plainFiles } from './plain-files.ts';
import { themisBlobs } from './themis-blobs.ts';

export const blobContestants: readonly BlobContestant[] = [themisBlobs, plainFiles];
