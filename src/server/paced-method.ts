/** Lets the requests of a unary method pass through the {@link Intake} before they are decoded. */
import type { handleUnaryCall, ServerUnaryCall } from '@grpc/grpc-js';
import type { PublicMethod } from '../wire/public/methods.js';
import type { PublicResponse } from '../wire/public/response-encode.js';
import type { WireRequest } from '../wire/public/types.js';
import { type Intake, INTAKE_FULL } from './admission/intake.js';
import { callStatusOf } from './grpc/errors.js';

/** A method definition that leaves requests undecoded, and the handler that decodes them. */
export interface PacedMethod {
  readonly definition: Omit<PublicMethod, 'requestDeserialize'> & {
    readonly requestDeserialize: (bytes: Buffer) => Buffer;
  };
  readonly handler: handleUnaryCall<Buffer, PublicResponse>;
}

/** Wraps `method` and its `handler`, which must not throw. */
export function pacedMethod(
  intake: Intake,
  method: PublicMethod,
  handler: handleUnaryCall<WireRequest, PublicResponse>,
): PacedMethod {
  return {
    definition: { ...method, requestDeserialize: (bytes) => bytes },
    handler: (call, respond) => {
      const { request: bytes } = call;
      const connection = call.getPeer();
      if (!intake.hasRoom(connection, bytes.length)) {
        respond(callStatusOf(INTAKE_FULL));
        return;
      }
      intake.submit(connection, bytes.length, () => {
        if (call.cancelled) return;
        const decoded: ServerUnaryCall<unknown, PublicResponse> = call;
        handler(Object.assign(decoded, { request: method.requestDeserialize(bytes) }), respond);
      });
    },
  };
}
