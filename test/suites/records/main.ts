/** The command behind the steps `records` and `traces` of `npm run check` and `npm run fix`. README.md lists the records. */
import { parseArgs } from 'node:util';
import { type Finding, settle } from './record.js';

type Drafter = (acceptsTraces: boolean) => Promise<readonly Finding[]>;

/** Each module is loaded on demand, so that a run for one record does not pay for the others. */
const RECORDS: Readonly<Record<string, Drafter>> = {
  docstrings: async () => (await import('./docstrings.js')).undocumentedExports(),
  messages: async () => (await import('./python-messages.js')).draftPythonMessages(),
  'go-messages': async () => (await import('./go-messages.js')).draftGoMessages(),
  commands: async () => [await (await import('../../../scripts/docs/references/commands.js')).draftCommands()],
  settings: async () => (await import('../../../scripts/docs/references/settings.js')).draftSettings(),
  errors: async () => [await (await import('../../../scripts/docs/references/errors.js')).draftErrors()],
  metrics: async () => [await (await import('../../../scripts/docs/references/metrics.js')).draftMetrics()],
  alerts: async () => [await (await import('../../../scripts/docs/references/alerts.js')).draftAlerts()],
  manifests: async () => (await import('./manifests.js')).draftManifests(),
  traces: async (acceptsTraces) => (await import('./traces.js')).draftTraces(acceptsTraces),
  formats: async () => (await import('./formats.js')).unrecordedFormats(),
  mutants: async () => (await import('./mutants.js')).staleMutants(),
};

/** Resolves to the exit code. A failure in one record does not stop the others. */
export async function main(args: readonly string[], say: (line: string) => void): Promise<number> {
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    args: [...args],
    options: { write: flag, 'accept-traces': flag },
    allowPositionals: true,
  });
  const unknown = positionals.filter((name) => !(name in RECORDS));
  if (unknown.length > 0) {
    say(`Unknown record ${unknown.join(', ')}. The records are ${Object.keys(RECORDS).join(', ')}.`);
    return 2;
  }
  const policy = { write: values.write, forbidSkips: process.env['FENCEPOST_FORBID_SKIPS'] === '1' };
  const failed = new Set<string>();
  for (const [name, draft] of Object.entries(RECORDS)) {
    if (positionals.length > 0 && !positionals.includes(name)) continue;
    const sayNamed = (line: string): void => {
      say(`${name}: ${line}`);
    };
    try {
      for (const finding of await draft(values['accept-traces']))
        if (!settle(finding, policy, sayNamed)) failed.add(name);
    } catch (error) {
      sayNamed(error instanceof Error ? (error.stack ?? error.message) : String(error));
      failed.add(name);
    }
  }
  if (failed.size > 0) say(`not in order: ${[...failed].join(', ')}`);
  return failed.size === 0 ? 0 : 1;
}
