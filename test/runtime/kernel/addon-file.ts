/** Where a checkout's addon is, and whether it was built. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the checkout. */
export const root = fileURLToPath(new URL('../../..', import.meta.url));

const paths = ['build/Release', `prebuilds/${process.platform}-${process.arch}`];

/** The addon of this checkout, or null where no compiler has built one. */
export const addonFile: string | null =
  paths.map((path) => join(root, path, 'themis.node')).find((path) => existsSync(path)) ?? null;
