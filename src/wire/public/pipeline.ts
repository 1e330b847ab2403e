/**
 * The method `LeaseService.Pipeline`, for server and client. One message holds many operations or many results. The
 * method is registered with raw bytes. `request-batch.ts` and `response-batch.ts` build the messages, and
 * `read-operations.ts` and `read-results.ts` decode them.
 */

const asIs = (bytes: Buffer): Buffer => bytes;

/** The method definition for grpc-js servers and clients. */
export const PIPELINE_METHOD = {
  path: '/fencepost.v1.LeaseService/Pipeline',
  requestStream: true,
  responseStream: true,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
} as const;
