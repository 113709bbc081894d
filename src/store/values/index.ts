/**
 * values: the choice between the log and the devices for a value.
 * Invariants: a large value is durable on its devices before its manifest is proposed.
 */

export { noDevices } from './no-devices.ts';
export {
  type BlobSink,
  orInline,
  type ValueStream,
  ValueWriter,
  type WrittenValue,
} from './value-writer.ts';
