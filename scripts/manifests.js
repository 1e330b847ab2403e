/**
 * `npm run fix:manifests [-- FOLDER]`: renders the Helm chart with its default values into `cluster/kubernetes`, or into
 * FOLDER. It uses the `helm` in FENCEPOST_KUBERNETES_BIN, or else the one on the PATH. Without FOLDER, it also
 * copies the alert rules into the chart, because Helm reads no file outside it, and npm packs no symbolic link.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILES = ['disruption-budget.yaml', 'service.yaml', 'stateful-set.yaml', 'updater.yaml'];
const HEADER = '# Generated from cluster/chart by `npm run fix:manifests`.\n';
const HELM_LINES = /^ *(# Source|helm\.sh\/chart|app\.kubernetes\.io\/managed-by): .*\n/gm;

const helm = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
for (const file of FILES) {
  const args = ['template', 'fencepost', 'cluster/chart', '--show-only', `templates/${file}`];
  const text = execFileSync(helm, args, { encoding: 'utf8' }).replace(HELM_LINES, '');
  writeFileSync(join(process.argv[2] ?? 'cluster/kubernetes', file), `${HEADER}${text.replace(/^---\n/, '').trim()}\n`);
}
if (process.argv[2] === undefined) {
  const rules = readFileSync('cluster/monitoring/alerts.yml', 'utf8');
  writeFileSync(
    'cluster/chart/alerts.yml',
    `# Generated from cluster/monitoring by \`npm run fix:manifests\`.\n${rules}`,
  );
}
