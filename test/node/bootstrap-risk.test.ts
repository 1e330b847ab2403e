import { expect, it } from 'vitest';
import type { NodeId } from '../../src/base/ids.js';
import type { Revision } from '../../src/base/revision.js';
import { BootstrapRisk } from '../../src/node/bootstrap-risk.js';
import { configOf } from '../config/kit.js';

const DEPLOYED = { ...configOf('n1' as NodeId, 'data', 'a:1', 'a:2'), peerCertFile: 'peer.pem', formDelayMs: 3_000 };

it.each([
  [{}, ['n1', 'n2', 'n3'], /members lacks n2, n3.*mark-started/],
  [{ requireHold: true, holdMs: 1 }, ['n1', 'n2'], /members lacks n2/],
  [{}, ['n1'], /without requireHold.*mark-started/],
  [{ requireHold: true, holdMs: 1, floor: 1 as Revision }, ['n1'], /same floor/],
  [{}, [], /^$/],
  [{ requireHold: true }, ['n1', 'n2'], /^$/],
  [{ form: false }, ['n1', 'n2'], /^$/],
  [{ holdMs: 1 }, ['n1'], /^$/],
  [{ formDelayMs: 0 }, ['n1'], /^$/],
])('a founder with %j among the members %j warns %s', (settings, members, expected) => {
  const risk = new BootstrapRisk({ ...DEPLOYED, ...settings }, { path: 'node.yaml', load: () => DEPLOYED });
  risk.members = members;
  expect(risk.warnings.map(({ message }) => message).join()).toMatch(expected);
});
