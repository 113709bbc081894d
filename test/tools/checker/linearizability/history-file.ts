/**
 * Histories as lines of JSON that Jepsen's checkers understand, too:
 *
 *   {"index":4,"time":120000,"process":7,"type":"invoke","f":"put","value":["k","v"]}
 *   {"index":5,"time":130000,"process":7,"type":"ok","f":"put","value":["k","v"]}
 *
 * A compare-and-set that did not find its value is a `fail` whose error is `mismatch`. Elsewhere
 * such an operation is left out; here it is read back as the answer that it was.
 */
import { assert, must } from '../../../../src/runtime/base/index.ts';
import type {
  ClientEvent,
  ClientHistory,
} from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValue,
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';

/** A register with compare-and-set; its value is nil or an integer. */
type RegisterValue = number | null;

export type RegisterInput =
  | { readonly f: 'read' }
  | { readonly f: 'write'; readonly value: RegisterValue }
  | { readonly f: 'cas'; readonly from: RegisterValue; readonly to: RegisterValue };

/** A read answers the value, a write true, a compare-and-set whether it found `from`. */
export type RegisterOutput = RegisterValue | boolean;

/** How the operations of one model are written. */
export interface HistoryCodec<Input, Output> {
  readonly name: (input: Input) => string;
  readonly write: (input: Input) => unknown;
  /** The value of an `ok`; `mismatch` for the `fail` of a compare-and-set. */
  readonly writeAnswer: (input: Input, output: Output) => { readonly value: unknown } | 'mismatch';
  readonly read: (f: string, value: unknown) => Input;
  readonly readAnswer: (input: Input, value: unknown) => Output;
  readonly mismatch: Output;
}

/** For events as they come; their lines are one file. */
export function lineWriter<Input, Output>(
  codec: HistoryCodec<Input, Output>,
): (event: ClientEvent<Input, Output>) => string {
  const running = new Map<number, Input>();
  let index = 0;
  return (event) => {
    const { process, time, type } = event;
    if (type === 'invoke') running.set(process, event.input);
    const input = running.get(process);
    assert(input !== undefined, `event ${index} completes something`);
    const f = codec.name(input);
    const line = { index: index++, time, process, type, f, value: codec.write(input) };
    if (type !== 'ok') return `${JSON.stringify(line)}\n`;
    const answer = codec.writeAnswer(input, event.output);
    const told = answer === 'mismatch' ? { type: 'fail', error: answer } : answer;
    return `${JSON.stringify({ ...line, ...told })}\n`;
  };
}

export function historyToLines<Input, Output>(
  codec: HistoryCodec<Input, Output>,
  history: ClientHistory<Input, Output>,
): string {
  return history.map(lineWriter(codec)).join('');
}

/** A last line without its end was cut short when its writer died, and is left out. */
export function historyFromLines<Input, Output>(
  codec: HistoryCodec<Input, Output>,
  text: string,
): ClientEvent<Input, Output>[] {
  const running = new Map<number, Input>();
  const lines = text.slice(0, text.lastIndexOf('\n') + 1).split('\n');
  return lines
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const fields = fieldsOf(line);
      const { process, time, type } = fields;
      const place = { process, time };
      if (type === 'invoke') {
        const input = codec.read(fields.f, fields.value);
        running.set(process, input);
        return { ...place, type, input };
      }
      const input = running.get(process);
      assert(input !== undefined, `${line}: was invoked`);
      if (type === 'ok') return { ...place, type, output: codec.readAnswer(input, fields.value) };
      if (fields.error === 'mismatch') return { ...place, type: 'ok', output: codec.mismatch };
      return { ...place, type };
    });
}

interface Fields {
  readonly process: number;
  readonly time: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  readonly value: unknown;
  readonly error: unknown;
}

function fieldsOf(line: string): Fields {
  const parsed: unknown = JSON.parse(line);
  assert(typeof parsed === 'object' && parsed !== null, `${line}: an object`);
  const fields = new Map(Object.entries(parsed));
  const [process, time, type] = ['process', 'time', 'type'].map((name) => fields.get(name));
  const f: unknown = fields.get('f');
  assert(Number.isInteger(process) && Number.isFinite(time), `${line}: process and time`);
  assert(['invoke', 'ok', 'fail', 'info'].includes(type) && typeof f === 'string', `${line}: type`);
  return { process, time, type, f, value: fields.get('value'), error: fields.get('error') };
}

export const registerCodec: HistoryCodec<RegisterInput, RegisterOutput> = {
  name: ({ f }) => f,
  write: (input) => {
    if (input.f === 'cas') return [input.from, input.to];
    return input.f === 'write' ? input.value : null;
  },
  writeAnswer: (input, output) => {
    if (input.f === 'read') return { value: output };
    return output === false ? 'mismatch' : { value: registerCodec.write(input) };
  },
  read: (f, value) => {
    if (f === 'read') return { f };
    if (f === 'write') return { f, value: integerOrNull(value) };
    assert(f === 'cas', `${f} is an operation of a register`);
    const [from, to] = listOf(value, 2);
    return { f, from: integerOrNull(from), to: integerOrNull(to) };
  },
  readAnswer: ({ f }, value) => (f === 'read' ? integerOrNull(value) : true),
  mismatch: false,
};

/** The value is the key and what follows it. */
export const keyValueCodec: HistoryCodec<KeyValueInput, KeyValueOutput> = {
  name: ({ f }) => f,
  write: (input) => {
    if (input.f === 'cas') return [input.key, [input.from, input.to]];
    const hasValue = input.f === 'put' || input.f === 'append';
    return [input.key, hasValue ? input.value : null];
  },
  writeAnswer: (input, output) => {
    if (input.f === 'get') return { value: [input.key, output] };
    return output === false ? 'mismatch' : { value: keyValueCodec.write(input) };
  },
  read: (f, pair) => {
    const [keyField, value] = listOf(pair, 2);
    const key = must(textOrNull(keyField), 'a key');
    if (f === 'get' || f === 'delete') return { f, key };
    if (f === 'put' || f === 'append') return { f, key, value: must(textOrNull(value), 'a value') };
    assert(f === 'cas', `${f} is an operation of a key-value store`);
    const [from, to] = listOf(value, 2);
    return { f, key, from: textOrNull(from), to: textOrNull(to) };
  },
  readAnswer: ({ f }, pair) => (f === 'get' ? textOrNull(listOf(pair, 2)[1]) : true),
  mismatch: false,
};

function listOf(value: unknown, length: number): readonly unknown[] {
  assert(Array.isArray(value) && value.length === length, `${length} values`);
  return value;
}

function integerOrNull(value: unknown): RegisterValue {
  if (value === null) return null;
  assert(typeof value === 'number' && Number.isInteger(value), `${value} is null or an integer`);
  return value;
}

function textOrNull(value: unknown): KeyValue {
  if (value === null) return null;
  assert(typeof value === 'string', `${value} is null or a text`);
  return value;
}
