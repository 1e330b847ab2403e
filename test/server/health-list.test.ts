import { service } from 'grpc-health-check';
import { afterEach, expect, it } from 'vitest';
import { clientOf, endAll, serve } from './kit.js';

afterEach(endAll);

it('health lists every service for the stock client', async () => {
  const { address } = await serve();
  const list = service['List'];
  if (list === undefined) throw new Error('health has no List');
  const response = await new Promise((resolve) => {
    clientOf(address).makeUnaryRequest(
      list.path,
      list.requestSerialize,
      list.responseDeserialize,
      {},
      (error, value) => {
        resolve(error ?? value);
      },
    );
  });
  expect(response).toEqual({
    statuses: {
      '': { status: 'NOT_SERVING' },
      'fencepost.v1.LeaseService': { status: 'NOT_SERVING' },
      'fencepost.v1.ClusterService': { status: 'SERVING' },
    },
  });
});
