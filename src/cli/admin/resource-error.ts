import { errorMessage } from '../../base/error-message.js';
import type { Outcome } from '../../base/errors.js';

/**
 * - `NO_DRIVER`: the driver package is missing or unusable.
 * - `NO_CONNECTION`: the resource cannot be reached or opened.
 * - `NOT_MIGRATED`: the resource has no schema for fences.
 * - `REFUSED`: the resource rejected the request, or the request failed.
 */
export type ResourceCode = 'NO_DRIVER' | 'NO_CONNECTION' | 'NOT_MIGRATED' | 'REFUSED';

/** A failed admin operation on a resource. The message ends with the next step, if one is known. */
export class ResourceError extends Error {
  readonly code: ResourceCode;
  /** Whether the operation may have taken effect. */
  readonly outcome: Outcome;

  constructor(
    code: ResourceCode,
    message: string,
    options: { readonly outcome?: Outcome; readonly cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'ResourceError';
    this.code = code;
    this.outcome = options.outcome ?? 'not-done';
  }
}

/** Returns the message of a driver's error. Some network errors have a message only in their inner errors. */
export function driverMessage(error: unknown): string {
  if (error instanceof AggregateError && error.message === '') return error.errors.map(driverMessage).join('; ');
  return errorMessage(error);
}

/** Returns the `code` of a driver or system error, or an empty string if it has none. */
export function codeOf(error: unknown): string {
  const { code } = typeof error === 'object' && error !== null ? (error as { readonly code?: unknown }) : {};
  return typeof code === 'string' ? code : '';
}
