/**
 * Reads the published histories: Jepsen's log of an early etcd as `linearizability-checker` and
 * porcupine (both MIT) publish it, and porcupine's key-value histories in EDN.
 *
 *   INFO  jepsen.util - 3  :invoke  :cas  [1 4]
 *   {:process 4, :type :ok, :f :get, :key "1", :value "x 4 0 y"}
 */
import { assert, must } from '../../../../src/runtime/base/index.ts';
import {
  checkLinearizability,
  type LinearizabilityVerdict,
} from '../../../../src/tools/checker/linearizability/check.ts';
import {
  type ClientEvent,
  operationsOf,
} from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValue,
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';

/** Files below `etcd/` are register logs, all others EDN. */
export function checkPublished(file: string, text: string): LinearizabilityVerdict {
  const parse = file.startsWith('etcd/') ? parseRegisterLog : parseKeyValueEdn;
  return checkLinearizability(operationsOf(parse(text)));
}

type KeyValueEvent = ClientEvent<KeyValueInput, KeyValueOutput>;

/** The register is one key, which is absent while the register is nil. */
export function parseRegisterLog(text: string): KeyValueEvent[] {
  const running = new Map<number, KeyValueInput>();
  return linesOf(text).map((line, time) => {
    const words = /^INFO\s+jepsen\.util - (\d+)\s+:(\w+)\s+:(\w+)\s+(.*)$/.exec(line);
    const [, number, type, f, value = ''] = must(words, `a line of the log: ${line}`);
    const process = Number(number);
    if (type === 'invoke') {
      const input = registerInput(f ?? '', value);
      running.set(process, input);
      return { process, time, type, input };
    }
    const input = must(running.get(process), `${line}: was invoked`);
    if (type === 'info') return { process, time, type };
    if (type === 'ok') return { process, time, type, output: registerOutput(input, value) };
    assert(type === 'fail' && input.f === 'cas', `${line}: only a cas fails`);
    // It did not find what it looked for, which is an answer.
    return { process, time, type: 'ok', output: false };
  });
}

function registerInput(f: string, value: string): KeyValueInput {
  const key = 'register';
  if (f === 'read') return { f: 'get', key };
  if (f === 'write') {
    return registerValue(value) === null ? { f: 'delete', key } : { f: 'put', key, value };
  }
  const [, from = '', to = ''] = must(/^\[(\S+) (\S+)\]$/.exec(value), `${f} ${value}: two values`);
  assert(f === 'cas', `${f} is known`);
  return { f, key, from: registerValue(from), to: registerValue(to) };
}

function registerOutput(input: KeyValueInput, value: string): KeyValueOutput {
  return input.f === 'get' ? registerValue(value) : true;
}

function registerValue(text: string): KeyValue {
  assert(/^(?:nil|-?\d+)$/.test(text), `${text} is nil or an integer`);
  return text === 'nil' ? null : text;
}

const ednLine =
  /^\{:process (\d+), :type :(\w+), :f :(\w+), :key ("[^"\\]*"), :value (nil|"[^"\\]*")\}$/;

/** In these histories, the empty string stands for an absent key. */
export function parseKeyValueEdn(text: string): KeyValueEvent[] {
  return linesOf(text).map((line, time) => {
    const words = must(ednLine.exec(line), `a line of EDN: ${line}`);
    const [, number, type, f, keyText = '', valueText = ''] = words;
    const process = Number(number);
    const key = keyText.slice(1, -1);
    const value = valueText === 'nil' ? null : valueText.slice(1, -1);
    if (type === 'ok') return { process, time, type, output: f === 'get' ? value || null : true };
    assert(type === 'invoke', `${line}: is invoked or answered`);
    if (f === 'get') return { process, time, type, input: { f, key } };
    assert(f === 'put' || f === 'append', `${line}: gets, puts or appends`);
    if (f === 'put' && value === '') return { process, time, type, input: { f: 'delete', key } };
    return { process, time, type, input: { f, key, value: must(value, 'a value') } };
  });
}

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line !== '');
}
