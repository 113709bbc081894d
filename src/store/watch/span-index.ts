/**
 * Finds the spans that contain a key, in logarithmic time: a treap ordered by the low end, whose
 * nodes also store the highest end of their subtree.
 */
import type { KeySpan } from '../../protocols/transaction/index.ts';

/** Sorts after every name, since names are latin1. */
const unbounded = '\u0100';

interface SpanNode<T> {
  readonly low: string;
  readonly high: string;
  /** Orders spans with the same low end. */
  readonly serial: number;
  readonly priority: number;
  readonly value: T;
  highest: string;
  left: SpanNode<T> | null;
  right: SpanNode<T> | null;
}

export class SpanIndex<T> {
  #root: SpanNode<T> | null = null;
  #serial = 0;

  /** Returns the function that removes the span. */
  add(span: KeySpan, value: T): () => void {
    const [serial, low, high] = [++this.#serial, span.low, span.high ?? unbounded];
    const links = { highest: high, left: null, right: null };
    const node = { low, high, serial, priority: scattered(serial), value, ...links };
    const [before, after] = split(this.#root, node);
    this.#root = merged(merged(before, node), after);
    return () => {
      this.#root = without(this.#root, node);
    };
  }

  /** Visits the value of each span that contains the name. */
  find(name: string, visit: (value: T) => void): void {
    find(this.#root, name, visit);
  }

  has(name: string): boolean {
    let node = this.#root;
    while (node !== null && (name < node.low || name > node.high)) {
      node = node.left !== null && node.left.highest >= name ? node.left : node.right;
    }
    return node !== null;
  }
}

function find<T>(root: SpanNode<T> | null, name: string, visit: (value: T) => void): void {
  for (let node = root; node !== null && name <= node.highest; node = node.right) {
    find(node.left, name, visit);
    if (name < node.low) return;
    if (name <= node.high) visit(node.value);
  }
}

/** A hash in place of a random number keeps simulations repeatable. */
function scattered(serial: number): number {
  const mixed = Math.imul(serial ^ (serial >>> 16), 0x85eb_ca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >> 2;
}

function precedes<T>(a: SpanNode<T>, b: SpanNode<T>): boolean {
  return a.low === b.low ? a.serial < b.serial : a.low < b.low;
}

function linked<T>(node: SpanNode<T>, left: SpanNode<T> | null, right: SpanNode<T> | null) {
  node.left = left;
  node.right = right;
  node.highest = node.high;
  if (left !== null && left.highest > node.highest) node.highest = left.highest;
  if (right !== null && right.highest > node.highest) node.highest = right.highest;
  return node;
}

function split<T>(
  root: SpanNode<T> | null,
  at: SpanNode<T>,
): [before: SpanNode<T> | null, after: SpanNode<T> | null] {
  if (root === null) return [null, null];
  if (precedes(root, at)) {
    const [before, after] = split(root.right, at);
    return [linked(root, root.left, before), after];
  }
  const [before, after] = split(root.left, at);
  return [before, linked(root, after, root.right)];
}

function merged<T>(before: SpanNode<T> | null, after: SpanNode<T> | null): SpanNode<T> | null {
  if (before === null || after === null) return before ?? after;
  return before.priority > after.priority
    ? linked(before, before.left, merged(before.right, after))
    : linked(after, merged(before, after.left), after.right);
}

function without<T>(root: SpanNode<T> | null, node: SpanNode<T>): SpanNode<T> | null {
  if (root === null) return null;
  if (root === node) return merged(root.left, root.right);
  return precedes(node, root)
    ? linked(root, without(root.left, node), root.right)
    : linked(root, root.left, without(root.right, node));
}
