/** Generates docs/operations/alerts.md from the alert rules and the comment above each rule. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { draftPage } from './page.js';
import { asCode, asProse } from '../../../test/support/markdown.js';
import type { Draft } from '../../../test/suites/records/record.js';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly description: string };
}

const TEXT = readFileSync('cluster/monitoring/alerts.yml', 'utf8');
export const { groups: GROUPS } = parse(TEXT) as { groups: { name: string; rules: Rule[] }[] };

function conditionOf({ alert }: Rule): string {
  const comment = new RegExp(`((?:^ +#.*\\n)+) +- alert: ${alert}$`, 'm').exec(TEXT)?.[1];
  if (comment === undefined) throw new Error(`Add a comment above ${alert} that says when the alert fires.`);
  return asProse(comment.replace(/^ +#/gm, ''));
}

export function excludedResults({ expr }: Rule): string[] {
  return /result!~"(.+?)"/.exec(expr)?.[1]?.split('|') ?? [];
}

function sectionOf(rule: Rule): string {
  const excluded = excludedResults(rule).map(asCode);
  const delay = rule.for?.replace(/m$/, ' min').replace(/h$/, ' h') ?? 'none';
  const advice = rule.annotations.description.replace(/{{ \$labels\.(\w+) }}/g, (_, label: string) =>
    label.toUpperCase(),
  );
  return [
    `### ${rule.alert}\n`,
    `${conditionOf(rule)}\n`,
    `- **Severity:** ${rule.labels.severity}`,
    `- **Delay:** ${delay}`,
    ...(excluded.length > 0 ? [`- **Results that do not count as failures:** ${excluded.join(', ')}`] : []),
    `- **What to do:** ${asProse(advice)}`,
  ].join('\n');
}

export function draftAlerts(): Promise<Draft> {
  const parts = GROUPS.map(({ name, rules }) => [name, rules.map(sectionOf).join('\n\n')] as const);
  return draftPage('docs/operations/alerts.md', Object.fromEntries(parts));
}
