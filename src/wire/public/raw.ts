/** Converts the parts of pipeline messages from the form in which protobufjs decodes them. */
import { PIPELINE_CALLS, type PipelineCall } from './pipeline-messages.js';
import type { WireInt64, WireLeaseRef } from './types.js';

/** An `int64` as protobufjs decodes it. */
export interface LongWords {
  readonly low: number;
  readonly high: number;
  toString(): string;
}
/** A message as protobufjs decodes it: 64-bit integers are Longs and enums are numbers. */
export type Raw<T> = {
  readonly [K in keyof T]: bigint extends T[K]
    ? LongWords
    : K extends 'reason'
      ? number
      : T[K] extends readonly (infer E)[]
        ? readonly Raw<E>[]
        : K extends 'metadata'
          ? T[K]
          : T[K] extends object | null | undefined
            ? Raw<NonNullable<T[K]>> | null
            : T[K];
};

/** Counts the kinds that are set. A message that sets more than one is invalid. */
export function kindsOf(raw: Readonly<Record<PipelineCall['type'], unknown>>): number {
  let kinds = 0;
  for (const type of PIPELINE_CALLS) if (raw[type] !== null) kinds++;
  return kinds;
}

/** Converts a LeaseRef. */
export function refIn({ domain, token }: Raw<WireLeaseRef>): WireLeaseRef {
  return { domain, token: int64(token) };
}

/** Converts a LeaseRef that may be absent. */
export function refOrNull(ref: Raw<WireLeaseRef> | null): WireLeaseRef | null {
  return ref === null ? null : refIn(ref);
}

/** Converts a Long without rounding, so that validation can report the value that was sent. */
export function int64(value: LongWords): WireInt64 {
  const number = safe(value);
  return Number.isSafeInteger(number) ? number : BigInt(value.toString());
}

/** Converts a Long to a number. The high word is signed. The result is exact only if it is a safe integer. */
export function safe({ high, low }: LongWords): number {
  return high * 2 ** 32 + (low >>> 0);
}
