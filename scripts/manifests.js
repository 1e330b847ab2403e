/**
 * `npm run fix:manifests [-- FOLDER]`: renders the Helm chart with its default values into `cluster/kubernetes`, or into
 * FOLDER. It uses the `helm` in FENCEPOST_KUBERNETES_BIN, or else the one on the PATH.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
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
