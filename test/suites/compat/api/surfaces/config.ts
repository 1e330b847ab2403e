/** `fencepost config check`: the values that settings with units resolve to, from YAML, variables and flags. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { makeCertificates } from '../harness/node.js';
import { Transcript, words } from '../harness/transcript.js';
import { Workspace } from '../harness/workspace.js';
import { flagOf, variableOf } from './settings.js';

/** The command opens no port, so the addresses need not be free. */
const SETTINGS = {
  cluster: 'compat',
  nodeId: 'n1',
  dataDir: 'data',
  members: 'n1=127.0.0.1:7201',
  apiAddress: '127.0.0.1:7409',
  apiHosts: 'locks.test',
  accessFile: 'access.json',
  maxClusterVersion: '2',
  diskFloor: '1.5GB',
};
const DURATIONS = {
  drain: '1m',
  hold: '1h30m',
  formDelay: '2s',
  tick: '20ms',
  heartbeat: '200ms',
  electionMin: '1s',
  electionMax: '2s',
  defaultTtl: '0.5m',
};

interface Checked {
  readonly settings: Record<string, { readonly value: unknown; readonly source: string }>;
}

export function observeConfig(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const transcript = new Transcript(workspace);
    const principals = [{ name: 'ops', tokenHashes: [`sha256:${'a'.repeat(64)}`], operator: true }];
    writeFileSync(join(workspace.folder, 'access.json'), JSON.stringify({ principals }));
    const { node: tls } = await makeCertificates(workspace);
    // A configuration may have only one name of a setting.
    const variants: Record<string, string | true>[] = [
      { ...DURATIONS, memoryQuota: '16MiB', history: '8MiB', monitoredDomains: 'nightly every=25h hold=2h vacancy=1m' },
      { ...tls, grantFreeze: '2m', metricsAddress: '127.0.0.1:7309', requireHold: true, spiffeIds: true },
      { ...DURATIONS, memoryQuotaBytes: '17000000', historyBytes: '2000000' },
    ];
    for (const variant of variants) {
      const entries = Object.entries<string | true>({ ...SETTINGS, ...variant });
      writeFileSync(join(workspace.folder, 'node.yaml'), stringify(Object.fromEntries(entries)));
      for (const [more, env] of [
        [['node.yaml'], {}],
        [[], Object.fromEntries(entries.map(([key, text]) => [variableOf(key), String(text)]))],
        // 0.2.0 rejects the flag of a duration unless it ends in `-ms`.
        [
          entries.flatMap(([key, text]) => [
            flagOf(key in DURATIONS ? `${key}Ms` : key),
            ...(text === true ? [] : [text]),
          ]),
          {},
        ],
      ] as const) {
        const { settings } = await transcript.step<Checked>('config check', words('config check --json', ...more), {
          env,
        });
        for (const [key, { value, source }] of Object.entries(settings)) {
          if (source === 'default') continue;
          // Paths are in a temporary folder.
          transcript.facts.push(
            `${source} sets ${key}${/(Dir|File)$/.test(key) ? '' : ` to ${JSON.stringify(value)}`}`,
          );
        }
      }
    }
    const aliases = 'config check --json node.yaml --grant-freeze-ms 1000 --metrics-address none';
    await transcript.step('config check with aliases', words(aliases));
    await transcript.step('config check with a usage error', words('config check --json'));
    return transcript.facts;
  });
}
