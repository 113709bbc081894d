/** Compiles the WebAssembly of the erasure coding into a module that the sources import. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { compile } from 'watr';

const folder = 'src/runtime/kernel';
const bytes = compile(readFileSync(`${folder}/coding.wat`, 'utf8'));
mkdirSync(`${folder}/generated`, { recursive: true });
writeFileSync(
  `${folder}/generated/coding.ts`,
  `export const codingBase64 = '${bytes.toBase64()}';\n`,
);
