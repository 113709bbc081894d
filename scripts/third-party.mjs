/**
 * Lists the code of others that the package contains, and that no lock file of a user shows: as a
 * CycloneDX file for scanners, and as the texts of its licenses.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { libcxxVersion, zigVersion } from '../native/darwin/zig.mjs';
import { folder } from './entries.mjs';

/** The addon takes both from classic-level, whose version is pinned. NOTICE has their licenses. */
const inAddon = [
  { name: 'leveldb', version: '1.20', tag: 'v1.20' },
  // The headers that classic-level has generated for it still say 1.1.4.
  { name: 'snappy', version: '1.1.7', tag: '1.1.7' },
];

const manifestOf = (root) => JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** The folder of the package that has the file; undefined for a file of this project. */
function packageOf(file) {
  return /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file.replaceAll(sep, '/'))?.[0];
}

function component({ name, version, license }, purl) {
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    licenses: [{ expression: license }],
  };
}

function npmComponent(root) {
  const manifest = manifestOf(root);
  return component(manifest, `pkg:npm/${manifest.name.replace('@', '%40')}@${manifest.version}`);
}

function addonComponent({ name, version, tag }) {
  return {
    ...component({ name, version, license: 'BSD-3-Clause' }, `pkg:github/google/${name}@${tag}`),
    // Scanners match C++ libraries against the NVD by this name, not by their purl.
    cpe: `cpe:2.3:a:google:${name}:${version}:*:*:*:*:*:*:*`,
    pedigree: { notes: 'The copy in classic-level, with the patches of native/leveldb/patches.' },
  };
}

function libcxxComponent(name, path) {
  const purl = `pkg:github/llvm/llvm-project@llvmorg-${libcxxVersion}#${path}`;
  const license = 'Apache-2.0 WITH LLVM-exception';
  return {
    ...component({ name, version: libcxxVersion, license }, purl),
    pedigree: { notes: `The copy in zig ${zigVersion}. Only the addons for macOS contain it.` },
  };
}

/** Has neither a time nor a serial number, so that two builds of a commit write the same file. */
function billOfMaterials(files) {
  const own = npmComponent('.');
  const bundled = [...new Set(files.map(packageOf))].map(npmComponent);
  const native = [
    npmComponent('node_modules/node-addon-api'),
    ...inAddon.map(addonComponent),
    libcxxComponent('libc++', 'libcxx'),
    libcxxComponent('libc++abi', 'libcxxabi'),
  ];
  // npm may install one version of a package in several folders.
  const components = new Map([...bundled, ...native].map((one) => [one.purl, one]));
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: own },
    components: [...components.values()],
    dependencies: [{ ref: own.purl, dependsOn: [...components.keys()] }],
  };
}

/** The license of the file's package, or else the notice at the head of the file. */
function licenseOf(file) {
  const root = packageOf(file);
  const text = readdirSync(root).find((name) => /^licen[cs]e/i.test(name));
  if (text !== undefined) return readFileSync(join(root, text), 'utf8');
  const notice = /^(?:\/\/.*\n)+/.exec(readFileSync(file, 'utf8'));
  if (notice !== null) return notice[0];
  const { name, license } = manifestOf(root);
  if (license !== 'Apache-2.0') throw new Error(`${file} has no license`);
  return `${name} is under the Apache License, Version 2.0.`;
}

/** Each text once, after the names of the packages that have it. */
function licenseTexts(files) {
  const names = new Map();
  for (const file of files) {
    const text = licenseOf(file);
    names.set(text, (names.get(text) ?? new Set()).add(manifestOf(packageOf(file)).name));
  }
  return [...names].map(([text, packages]) => `=== ${[...packages].join(', ')}\n\n${text}`);
}

/** `inputs` are all files that went into the bundle, relative to the project. */
export function writeThirdParty(inputs) {
  const files = inputs.filter((file) => packageOf(file) !== undefined).sort();
  const bill = JSON.stringify(billOfMaterials(files), null, 2);
  writeFileSync(join(folder, 'sbom.cdx.json'), `${bill}\n`);
  const texts = licenseTexts([...files, 'node_modules/node-addon-api/napi.h']);
  // Notices name the Apache License, which must be there in full.
  texts.push('=== Apache-2.0', readFileSync('node_modules/@grpc/grpc-js/LICENSE', 'utf8'));
  writeFileSync(join(folder, 'THIRD-PARTY-LICENSES.txt'), texts.join('\n\n'));
}
