/** Pairs each unary call with its messages in `proto/fencepost/v1`. A call's type is the name of its method. */
import type { Call } from '../../base/api.js';
import { ClusterService, LeaseService } from '../generated/v1.js';

/** The methods of both services, by name. */
export const METHODS = { ...LeaseService, ...ClusterService };

/** The type tag of a call. */
export type CallType = Call['type'];

/** The request message of each call. */
export type RequestMessages = { readonly [T in CallType]: ReturnType<(typeof METHODS)[T]['request']['read']> };
/** The response message of each call. */
export type ResponseMessages = { readonly [T in CallType]: ReturnType<(typeof METHODS)[T]['response']['read']> };

/** A request that is not yet validated. */
export interface Unvalidated<Message> {
  /** Undefined if the bytes were not decoded. */
  readonly message: Message | undefined;
  /** Set when the message was not decoded because it has too many elements. */
  readonly problem?: string;
}

/** A request, tagged with its call type. */
export type WireRequest = { [T in CallType]: { readonly type: T } & Unvalidated<RequestMessages[T]> }[CallType];
/** A response, tagged with its call type. */
export type WireResponse = { [T in CallType]: { readonly type: T; readonly message: ResponseMessages[T] } }[CallType];
