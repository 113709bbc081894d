/** Bundles the page of `themis console` for browsers: by esbuild, which also bundles CSS. */
import { join } from 'node:path';
import { build } from 'esbuild';
import { folder } from './entries.mjs';

/** Returns the files that went into the page. */
export async function writeConsolePage() {
  const source = 'src/tools/console/page';
  const { metafile } = await build({
    entryPoints: [
      { in: `${source}/main.ts`, out: 'page' },
      { in: `${source}/style/page.css`, out: 'page' },
      `${source}/index.html`,
      `${source}/icon.svg`,
    ],
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: join(folder, 'console'),
    bundle: true,
    minify: true,
    target: ['chrome111', 'firefox115', 'safari16.4'],
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs);
}
