/** Checks of JSON that another process has written. Unknown fields pass: releases add some. */
import { bufferOf } from '../base/index.ts';

export type Shape = (value: unknown) => boolean;

export const isText: Shape = (value) => typeof value === 'string';
export const isCount: Shape = (value) => Number.isSafeInteger(value) && Number(value) >= 0;

export function isBetween(min: number, max: number): Shape {
  return (value) => typeof value === 'number' && value >= min && value <= max;
}

/** Also passes null and a missing field. */
export function isOptional(shape: Shape): Shape {
  return (value) => value === undefined || value === null || shape(value);
}

export function isListOf(shape: Shape): Shape {
  return (value) => Array.isArray(value) && value.every(shape);
}

export function hasFields(shapes: Readonly<Record<string, Shape>>): Shape {
  return (value) => {
    if (typeof value !== 'object' || value === null) return false;
    return Object.entries(shapes).every(([name, shape]) => shape(Reflect.get(value, name)));
  };
}

export function isJsonOf(shape: Shape): (bytes: Uint8Array) => boolean {
  return (bytes) => {
    try {
      return shape(JSON.parse(bufferOf(bytes).toString()));
    } catch (error) {
      if (error instanceof SyntaxError) return false;
      throw error;
    }
  };
}
