/** The `protobufjs` types, field numbers and enum numbers of pipeline messages. */
import type protobuf from 'protobufjs';
import type { Answer, Call, EndReason, NotGrantedReason } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { PUBLIC_ROOT } from './messages.js';
import { END_REASONS, NOT_GRANTED_REASONS } from './response-encode.js';

/** A call that a pipeline can carry. */
export type PipelineCall = Extract<Call, { readonly type: 'acquire' | 'renew' | 'release' | 'withdraw' }>;
/** The response to a {@link PipelineCall}. */
export type PipelineAnswer = Extract<Answer, { readonly type: PipelineCall['type'] }>;

/** The call types of a pipeline. They are also the names of the oneof's fields. */
export const PIPELINE_CALLS = ['acquire', 'renew', 'release', 'withdraw'] as const satisfies readonly Call['type'][];

/** The maximum number of operations in one message. */
export const MAX_MESSAGE_OPERATIONS = 1_000;

/** The highest id of an operation. */
export const MAX_OPERATION_ID = 0xffff_ffff;

/** Numbers of the oneof's fields in an Operation. */
export const OPERATION_FIELDS: Readonly<Record<PipelineCall['type'], number>> = {
  acquire: 3,
  renew: 4,
  release: 5,
  withdraw: 6,
};
/** Numbers of the oneof's fields in an OperationResult. */
export const RESULT_FIELDS: Readonly<Record<PipelineCall['type'] | 'error', number>> = {
  acquire: 2,
  renew: 3,
  release: 4,
  withdraw: 5,
  error: 6,
};

/** An element of a PipelineRequest. */
export const PIPELINE_OPERATION = PUBLIC_ROOT.lookupType('fencepost.v1.Operation');
/** PipelineResponse. */
export const PIPELINE_RESPONSE = PUBLIC_ROOT.lookupType('fencepost.v1.PipelineResponse');

const END_REASON = PUBLIC_ROOT.lookupEnum('fencepost.v1.EndReason');
const NOT_GRANTED_REASON = PUBLIC_ROOT.lookupEnum('fencepost.v1.NotGrantedReason');
const END_REASON_NUMBERS = numbersOf(END_REASONS, END_REASON);
const NOT_GRANTED_NUMBERS = numbersOf(NOT_GRANTED_REASONS, NOT_GRANTED_REASON);

/** Returns the wire number of an EndReason. */
export function endReasonNumber(reason: EndReason): number {
  return END_REASON_NUMBERS[reason];
}

/** Returns the wire number of a NotGrantedReason. */
export function notGrantedReasonNumber(reason: NotGrantedReason): number {
  return NOT_GRANTED_NUMBERS[reason];
}

/** Returns the proto name of an EndReason, or the number if this version does not know it. */
export function endReasonName(value: number): string | number {
  return END_REASON.valuesById[value] ?? value;
}

/** Returns the proto name of a NotGrantedReason, or the number if this version does not know it. */
export function notGrantedReasonName(value: number): string | number {
  return NOT_GRANTED_REASON.valuesById[value] ?? value;
}

function numbersOf<T extends string>(names: Readonly<Record<T, string>>, of: protobuf.Enum): Record<T, number> {
  const numbers: Partial<Record<T, number>> = {};
  for (const key in names) {
    const number = of.values[names[key]];
    assert(number !== undefined, () => `${of.name} has no ${names[key]}`);
    numbers[key] = number;
  }
  return numbers as Record<T, number>;
}
