/** The DynamoDB guard's fence items, and the transaction actions that check and raise them. */
import { isError } from '../../base/is-error.js';
import { fullIssuer, shortIssuer } from '../../base/issuer.js';
import { serializable } from '../../base/json.js';
import { checkAwsClient } from '../core/aws-client.js';
import { type Fence, fenceOf, isToken } from '../core/fence.js';
import type { FencedLease } from '../core/types.js';

/**
 * The part of a DynamoDB client that the guard uses. The class `DynamoDB` of `@aws-sdk/client-dynamodb` 3 implements
 * it, with `TransactWriteItem` as `W`.
 */
export interface DynamoClient<W> {
  /** Reads one item. */
  getItem(input: {
    readonly TableName: string;
    readonly Key: Record<string, { S: string }>;
    readonly ConsistentRead: boolean;
  }): Promise<{ readonly Item?: object | undefined }>;
  /** Applies all actions or none. Requests with the same token within ten minutes count as one transaction. */
  transactWriteItems(input: {
    readonly TransactItems: W[] | undefined;
    readonly ClientRequestToken?: string | undefined;
  }): Promise<unknown>;
}

/** Throws a TypeError that says what to pass if `client` is of the wrong kind. */
export function checkClient<W>(client: DynamoClient<W>): void {
  checkAwsClient(client, {
    guard: 'dynamoFence',
    methods: ['getItem', 'transactWriteItems'],
    advice:
      'Pass new DynamoDB(config) from @aws-sdk/client-dynamodb, not DynamoDBClient or a document client. ' +
      'DynamoDB takes the same config as DynamoDBClient',
  });
}

/** The part of a transaction action that names its table. */
export interface DynamoAction {
  /** The name of the table, or its ARN. */
  readonly TableName: string | undefined;
}

/** One action of a transaction, reduced to the fields that the guard reads. Exactly one field is set. */
export interface DynamoWrite {
  /** Checks a condition without changing the item. */
  readonly ConditionCheck?: DynamoAction | undefined;
  /** Writes a whole item. */
  readonly Put?: DynamoAction | undefined;
  /** Changes an item. */
  readonly Update?: DynamoAction | undefined;
  /** Removes an item. */
  readonly Delete?: DynamoAction | undefined;
}

/** Expressions need placeholders, because some attribute names are reserved words in DynamoDB. */
const NAMES = { '#token': 'token', '#issuer': 'issuer', '#incarnation': 'incarnation' };
const FENCE_MATCHES = '#token = :token and #issuer in (:issuer, :short) and #incarnation = :incarnation';

/** A DynamoDB attribute value. Numbers travel as strings, so a token keeps all its digits. */
type Attribute = { readonly S: string } | { readonly N: string };

function attributesOf({ token, issuer, incarnation }: Fence): Record<string, Attribute> {
  return { token: { N: token.toString() }, issuer: { S: issuer }, incarnation: { S: incarnation } };
}

/** The condition that the stored fence equals `fence`, or that no fence exists if `fence` is undefined. */
function conditionOf(fence: Fence | undefined): object {
  const common = { ReturnValuesOnConditionCheckFailure: 'ALL_OLD', ExpressionAttributeNames: NAMES };
  if (fence === undefined) {
    // Test the key, not the token: an item without a token is a damaged fence and must not be overwritten.
    const names = { '#domain': 'domain' };
    return { ...common, ConditionExpression: 'attribute_not_exists(#domain)', ExpressionAttributeNames: names };
  }
  // A client in another language may have stored a bare cluster name, which means the same issuer.
  const issuer = fullIssuer(fence.issuer);
  const attributes = { ...attributesOf({ ...fence, issuer }), short: { S: shortIssuer(issuer) } };
  const values = Object.entries(attributes).map(([name, value]) => [`:${name}`, value] as const);
  return { ...common, ConditionExpression: FENCE_MATCHES, ExpressionAttributeValues: Object.fromEntries(values) };
}

/** The action that stores `fence`. With `seen`, it succeeds only if the stored fence still equals `seen.fence`. */
export function putFenceAction(
  table: string,
  domain: string,
  fence: Fence,
  seen?: { readonly fence: Fence | undefined },
) {
  const item = { domain: { S: domain }, ...attributesOf(fence) };
  return { Put: { TableName: table, Item: item, ...(seen === undefined ? {} : conditionOf(seen.fence)) } };
}

/** The action that fails the transaction unless the stored fence already matches this lease. */
export function checkFenceAction(table: string, lease: FencedLease) {
  const key = { domain: { S: lease.domain } };
  return { ConditionCheck: { TableName: table, Key: key, ...conditionOf(fenceOf(lease)) } };
}

/** Parses a fence item. Throws an error that lists every problem if the item is not a valid fence. */
export function parseFence(table: string, domain: string, item: unknown): Fence | undefined {
  if (item === undefined) return undefined;
  const fields = item as Readonly<Record<string, { readonly S?: unknown; readonly N?: unknown } | undefined>>;
  const { token, issuer, incarnation } = fields;
  const problems: string[] = [];
  const digits = token?.N;
  if (!isToken(digits)) problems.push('token is not a number from 1 to 2^63 - 1');
  if (typeof issuer?.S !== 'string' || issuer.S === '') problems.push('issuer is not a non-empty string');
  if (typeof incarnation?.S !== 'string') problems.push('incarnation is not a string');
  if (problems.length === 0) {
    return serializable({
      token: BigInt(digits as string),
      issuer: issuer?.S as string,
      incarnation: incarnation?.S as string,
    });
  }
  throw new Error(
    `the item ${domain} of table ${table} is not a valid fence: ${problems.join('; ')}. Nothing was changed. ` +
      'Call reset with the most recently granted lease',
  );
}

/** The cancellation reasons that another attempt may avoid. The AWS client retries none of them. */
export const CONTENTION: readonly string[] = [
  'TransactionConflict',
  'ThrottlingError',
  'ProvisionedThroughputExceeded',
];

/** Returns the cancellation reason of each action of a cancelled transaction, or undefined for any other error. */
export function reasonsOf(error: unknown): readonly { readonly Code?: string; readonly Item?: unknown }[] | undefined {
  if (!isError(error) || error.name !== 'TransactionCanceledException') return undefined;
  if (!('CancellationReasons' in error) || !Array.isArray(error.CancellationReasons)) return undefined;
  return error.CancellationReasons as readonly { readonly Code?: string; readonly Item?: unknown }[];
}
