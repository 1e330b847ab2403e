/** Roles by the start of a subject. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { createLog } from '../../../../src/server/log/log.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { configOf } from '../../config/kit.js';
import { openAccess } from './kit.js';

const SHOP = { subjectPrefix: 'jwt:ci:repo:shop/', reader: ['shop/'] };

function open(...principals: object[]) {
  const accessFile = join(temporaryFolder(), 'access.json');
  writeFileSync(accessFile, JSON.stringify({ principals }));
  const log = createLog('error', {}, { write: () => undefined });
  const { access, file } = openAccess({ ...configOf('n1' as NodeId, '', '', ''), accessFile }, log);
  return { control: access.control, digest: file.rules.digest };
}

it.each([
  ['jwt:ci:repo:shop/web:ref:v1', ['shop/']],
  ['jwt:ci:repo:shop/billing:ref:v1', ['billing/']],
  ['jwt:ci:repo:shop/billing:pull_request', []],
  ['jwt:ci:repo:shop-evil/web:ref:v1', []],
  ['jwt:other:repo:shop/web:ref:v1', []],
  ['jwt:k8s:system:serviceaccount:billing:worker', ['billing/']],
  ['spiffe://shop.example/billing/worker', ['billing/']],
])('%s may read %j', (name, expected) => {
  const billing = [
    'jwt:ci:repo:shop/billing:',
    'jwt:k8s:system:serviceaccount:billing:',
    'spiffe://shop.example/billing/',
  ];
  const { control } = open(SHOP, ...billing.map((subjectPrefix) => ({ subjectPrefix, reader: ['billing/'] })), {
    subject: 'jwt:ci:repo:shop/billing:pull_request',
  });
  const identity = { principal: { name, authenticated: true }, from: '' };
  expect(['shop/', 'billing/'].filter((prefix) => !control.check(identity, { type: 'watch', prefix }))).toEqual(
    expected,
  );
});

it.each([
  ...[
    '',
    'jwt:',
    'jwt:ci:',
    'jwt:ci:repo:',
    'jwt:ci:repo:/',
    'jwt:ci:repo:shop',
    'jwt:ci:repo:*/',
    'token:',
    'O=Shop,',
  ],
  ...[
    'jwt:k8s:system:serviceaccount:',
    'spiffe://shop.example/',
    'jwt:s:spiffe:/',
    'jwt:s:spiffe://',
    'jwt:s:spiffe://a/',
  ],
])('the prefix %j is rejected', (subjectPrefix) => {
  expect(() => open({ subjectPrefix })).toThrow('subjectPrefix must name an owner');
});

it('a prefix stands alone in its entry, and in only one', () => {
  expect(() => open({ ...SHOP, subject: 'CN=a' })).toThrow('must have either');
  expect(() => open(SHOP, SHOP)).toThrow('repeats an earlier principal');
});

it('the digest tells a prefix from a subject, and counts entries without roles only beside a prefix', () => {
  const [exact, lockedOut] = [{ subject: SHOP.subjectPrefix, reader: SHOP.reader }, { subject: 'jwt:ci:repo:shop/a' }];
  const files = [
    [exact],
    [SHOP],
    [{ ...SHOP, backup: true }],
    [SHOP, lockedOut],
    [SHOP, { subjectPrefix: 'jwt:ci:repo:shop/a:' }],
  ];
  expect(new Set(files.map((entries) => open(...entries).digest)).size).toBe(files.length);
  expect(open(exact, lockedOut).digest).toBe(open(exact).digest);
});
