/** The part of WebAssembly that is used here; neither ES2023's nor Node's types declare it. */

interface Memory {
  readonly buffer: ArrayBuffer;
}

interface Global {
  readonly Memory: new (options: { readonly initial: number; readonly maximum: number }) => Memory;
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
    imports: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
  ) => { readonly exports: Readonly<Record<string, unknown>> };
}

declare const WebAssembly: Global;

/** Bytes in a page of memory. */
export const pageBytes = 65_536;

/**
 * Zeroed memory of fixed size. V8 reserves 10 GiB of address space for it, whatever its size, and
 * throws a RangeError if it cannot.
 */
export function allocatePages(pages: number): Memory {
  return new WebAssembly.Memory({ initial: pages, maximum: pages });
}

/** Compiles a module. Throws a CompileError when it, or one of its instructions, is not known. */
export function compile(bytes: Uint8Array): object {
  return new WebAssembly.Module(bytes);
}

/** The exports of a module that is instantiated over a memory, imported as `kernel.memory`. */
export function instantiate(module: object, memory: Memory): Readonly<Record<string, unknown>> {
  return new WebAssembly.Instance(module, { kernel: { memory } }).exports;
}
