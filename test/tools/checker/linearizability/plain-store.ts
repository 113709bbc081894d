/**
 * A store that changes in place, written apart from the models: what generated histories come
 * from, and what orders of operations are replayed against.
 */
import type {
  KeyValue,
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';

export class PlainStore {
  readonly #values: Map<string, string>;

  constructor(values: Iterable<readonly [string, string]> = []) {
    this.#values = new Map(values);
  }

  clone(): PlainStore {
    return new PlainStore(this.#values);
  }

  get(key: string): KeyValue {
    return this.#values.get(key) ?? null;
  }

  apply(input: KeyValueInput): KeyValueOutput {
    const { key } = input;
    const value = this.get(key);
    if (input.f === 'get') return value;
    if (input.f === 'cas') {
      if (value !== input.from) return false;
      this.#set(key, input.to);
      return true;
    }
    if (input.f === 'delete') this.#set(key, null);
    if (input.f === 'put') this.#set(key, input.value);
    if (input.f === 'append') this.#set(key, `${value ?? ''}${input.value}`);
    return true;
  }

  #set(key: string, value: KeyValue): void {
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, value);
  }
}
