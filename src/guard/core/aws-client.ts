/** Checks the client that the S3 and DynamoDB guards are given. */
import { hasMethod } from './has-method.js';

/** The client that a guard needs. */
export interface AwsClientKind {
  /** The function that creates the guard. */
  readonly guard: string;
  /** The methods that the guard calls. */
  readonly methods: readonly string[];
  /** Says what to pass instead of a wrong client. */
  readonly advice: string;
}

/** Throws a TypeError if `client` lacks a method of `kind`, or is from version 2 of the AWS SDK. */
export function checkAwsClient(client: unknown, { guard, methods, advice }: AwsClientKind): void {
  const lacking = methods.filter((method) => !hasMethod(client, method));
  if (lacking.length > 0) throw new TypeError(`the client of ${guard} has no method ${lacking.join(', ')}. ${advice}`);
  // Version 2 has the same methods, but they return a request without sending it. A write would seem to succeed.
  if (hasMethod(client, 'makeUnauthenticatedRequest'))
    throw new TypeError(`the client of ${guard} is from version 2 of the AWS SDK. ${advice}`);
}
