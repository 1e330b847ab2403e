/** The updater's decision to permit a bootstrap. `rolling-update.full.system.test.ts` has the real API server. */
import { beforeEach, expect, it, vi } from 'vitest';
import { type ApiAccess, getConfigMap, patchConfigMap, type Pod } from '../../../src/cli/kubernetes/api.js';
import { permitFirstStart } from '../../../src/cli/kubernetes/first-start.js';
import { fetchFromPod } from '../../../src/cli/kubernetes/http-port.js';

vi.mock('../../../src/cli/kubernetes/api.js');
vi.mock('../../../src/cli/kubernetes/http-port.js');

const ID = 'a'.repeat(32);
const metadata = { resourceVersion: '7' };

function pod(name: 'empty' | 'member' | 'ready'): Pod {
  const conditions = name === 'ready' ? [{ type: 'Ready', status: 'True' }] : [];
  return { metadata: { name, uid: name, labels: {} }, spec: { containers: [] }, status: { conditions } };
}

beforeEach(() => {
  vi.mocked(patchConfigMap).mockClear();
  vi.mocked(fetchFromPod).mockImplementation((asked) =>
    Promise.resolve(new Response(ID, { status: asked.metadata.name === 'empty' ? 200 : 409 })),
  );
});

it.each([
  ['a new release', {}, pod('empty'), { bootstrapped: 'true', directories: `${ID}\n${ID}` }],
  ['a release that has had its bootstrap', { bootstrapped: 'true' }, pod('empty'), undefined],
  ['a release with form=false', { form: 'false' }, pod('empty'), undefined],
  ['a missing pod', {}, undefined, undefined],
  ['an unready member', {}, pod('member'), undefined],
  ['a running cluster without a record', {}, pod('ready'), { bootstrapped: 'true' }],
])('for %s, the updater writes only what is safe', async (_, data: Record<string, string>, other, written) => {
  vi.mocked(getConfigMap).mockResolvedValue({ metadata, data });
  await permitFirstStart({} as ApiAccess, 'locks', [pod('empty'), other]);
  expect(vi.mocked(patchConfigMap).mock.lastCall?.[2]).toEqual(written && { metadata, data: written });
});
