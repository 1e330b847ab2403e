import { expect, it } from 'vitest';
import type { GetStatusAnswer, PeerStatus } from '../../../src/base/api.js';
import type { NodeId } from '../../../src/base/ids.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import { answerTo, HEADER } from '../../server/api/kit.js';

it('a status response carries each kind of peer status', () => {
  const own = answerTo({ type: 'getStatus' }) as GetStatusAnswer;
  const peers: PeerStatus[] = [
    { type: 'answered', node: 'n2' as NodeId, status: { ...own, alarms: ['disk is nearly full'] }, version: '2.0.0' },
    { type: 'failed', node: 'n4' as NodeId, error: 'ECONNREFUSED' },
  ];
  const { responseSerialize, responseDeserialize } = METHOD_OF.getStatus;
  const answer = { ...own, peers };
  expect(responseDeserialize(responseSerialize({ header: HEADER, answer, version: '1.0.0' })).answer).toEqual(answer);
});
