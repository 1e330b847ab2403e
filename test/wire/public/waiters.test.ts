import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { GetAnswer } from '../../../src/base/api.js';
import { decodeResponse, encodeResponse } from '../../../src/wire/public/messages.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import { responseOf } from '../../../src/wire/public/response-encode.js';
import type { ResponseMessages } from '../../../src/wire/public/types.js';
import { UnexpectedResponse } from '../../../src/wire/public/unexpected-response.js';
import { answer, header } from '../arbitrary-answers.js';

const withWaiters = answer.filter((made): made is GetAnswer => made.type === 'get' && made.waiters.length > 0);

/** The message that a generated client or server would use for the response. */
function messageOf(response: Parameters<typeof responseOf>[0] & { answer: GetAnswer }): ResponseMessages['get'] {
  const message = responseOf(response).message as ResponseMessages['get'];
  const waiters = response.answer.waiters.map(({ holder, metadata, queuedAtUnixMs }) => ({
    holder,
    metadata: Object.fromEntries(metadata),
    queuedAtUnixMs: BigInt(queuedAtUnixMs),
  }));
  return { ...message, domain: message.domain === null ? null : { ...message.domain, waiters } };
}

it('writes waiters that the generated codec reads, and reads those that it writes', () => {
  fc.assert(
    fc.property(header, withWaiters, (made, get) => {
      const response = { header: made, answer: get, version: '' };
      const generated = encodeResponse('get', messageOf(response));
      expect(decodeResponse('get', METHOD_OF.get.responseSerialize(response))).toEqual(
        decodeResponse('get', generated),
      );
      expect(METHOD_OF.get.responseDeserialize(generated)).toEqual(response);
    }),
  );
});

it('rejects a response that ends inside its waiters', () => {
  fc.assert(
    fc.property(withWaiters, (get) => {
      const bytes = METHOD_OF.get.responseSerialize({ header: undefined, answer: get, version: '' });
      expect(() => METHOD_OF.get.responseDeserialize(bytes.subarray(0, -1))).toThrow(UnexpectedResponse);
    }),
  );
});
