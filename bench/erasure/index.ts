/**
 * bench/erasure: Reed-Solomon kernels against ISA-L and against the bounds of the machine, and
 * coding in Node against other packages.
 * May import: harness, and base and kernel of src.
 */

export { compileKernels, parseFigure } from './kernels.ts';
export { addonPeers, loadCodec, wasmPeers } from './peer.ts';
export { runErasureSuite } from './suite.ts';
