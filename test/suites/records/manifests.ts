/** Renders the Helm chart with its default values into `cluster/kubernetes`, and copies the alert rules into the chart. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Draft, Finding } from './record.js';

const FILES = ['disruption-budget.yaml', 'service.yaml', 'stateful-set.yaml', 'updater.yaml'];
const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
const HELM_LINES = /^ *(# Source|helm\.sh\/chart|app\.kubernetes\.io\/managed-by): .*\n/gm;
/** The values that have no default. */
const REQUIRED = '--set=cluster=CLUSTER-NAME,accessSecret=fencepost-access';
/** A node rejects this name, so no two clusters can get it. */
const NAME_PLACEHOLDER = '<YOUR CLUSTER NAME>';
const NO_HELM = 'no Helm: put helm on the path, or name its folder in FENCEPOST_KUBERNETES_BIN';

const headerOf = (source: string): string => `# Generated from ${source} by \`npm run fix\`.\n`;

export function draftManifests(): Finding[] {
  // Helm reads no file outside the chart, and npm packs no symbolic link.
  const rules = headerOf('cluster/monitoring') + readFileSync('cluster/monitoring/alerts.yml', 'utf8');
  const hasHelm = spawnSync(HELM, ['version']).status === 0;
  return [{ file: 'cluster/chart/alerts.yml', text: rules }, ...(hasHelm ? FILES.map(render) : [{ missing: NO_HELM }])];
}

function render(name: string): Draft {
  const args = ['template', 'fencepost', 'cluster/chart', REQUIRED, '--show-only', `templates/${name}`];
  const manifest = execFileSync(HELM, args, { encoding: 'utf8' })
    .replace(HELM_LINES, '')
    .replace('CLUSTER-NAME', NAME_PLACEHOLDER)
    .replace(/^---\n/, '');
  return { file: `cluster/kubernetes/${name}`, text: `${headerOf('cluster/chart')}${manifest.trim()}\n` };
}
