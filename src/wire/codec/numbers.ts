/**
 * Converts between the 64-bit integers of internal messages and JavaScript numbers. Every internal integer is at most
 * 2^53 − 1. The wire can carry larger values, and protobuf libraries round them silently.
 */
import { violation } from '../../base/assert.js';
import { CorruptBytes } from './corrupt.js';
import { MAX_UINT32 } from './tags.js';

interface LongWords {
  readonly high: number;
  readonly low: number;
}

/** Returns `value`, and asserts that it is an integer from 0 to 2^53 − 1. Any other value is a bug. */
export function uint64(value: number, what: string): number {
  if (!Number.isSafeInteger(value) || value < 0) {
    throw violation`${what} is ${value}; it must be an integer from 0 to 2^53 - 1`;
  }
  return value;
}

/** Returns `value`, and asserts that it is an integer from 0 to 2^32 − 1. */
export function uint32(value: number, what: string): number {
  if (!Number.isInteger(value) || value < 0 || value > MAX_UINT32) {
    throw violation`${what} is ${value}; it must be an integer from 0 to 2^32 - 1`;
  }
  return value;
}

/**
 * Converts a decoded integer. protobufjs returns a number for a 32-bit field, and a Long for a 64-bit field.
 * Throws {@link CorruptBytes} for any other type and for a value above 2^53 − 1.
 */
export function fromWire(value: unknown, what: string, field: string): number {
  if (typeof value === 'number' && value >= 0) return value;
  if (!isLong(value)) throw new CorruptBytes(what, `${field} is not an unsigned integer`);
  const number = (value.high >>> 0) * 2 ** 32 + (value.low >>> 0);
  if (number > Number.MAX_SAFE_INTEGER) throw new CorruptBytes(what, `${field} is above 2^53 - 1`);
  return number;
}

function isLong(value: unknown): value is LongWords {
  return (
    typeof value === 'object' &&
    value !== null &&
    'high' in value &&
    typeof value.high === 'number' &&
    'low' in value &&
    typeof value.low === 'number'
  );
}
