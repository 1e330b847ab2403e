import type { Mutant } from './mutant.js';

/** Mutants of the lease history: where it reports a gap. */
export const HISTORY_MUTANTS: readonly Mutant[] = [
{
name: 'history-gap-bounded-by-own-clock', area: 'lease', file: 'src/history/recorder.ts', text: "return [...this.waiting, this.open];", replacement: "const fromUnixMs = this.open.span.fromUnixMs || this.#context.time.unixMs; return [...this.waiting, { ...this.open, span: { ...this.open.span, fromUnixMs } }];", rule: "A gap stays open until a logged time bounds it.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-gap-skipped-without-asking-peers', area: 'lease', file: 'src/history/stretch.ts', text: "if (mayHideToken) {", replacement: "if (mayHideToken && (missingBefore(spans, at + 1).toUnixMs || Infinity) >= call.sinceUnixMs) {", rule: "A node asks its peers for missing revisions, whatever the times of their neighbours.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-reversed-tenure-without-gap', area: 'lease', file: 'src/history/gaps.ts', text: "if (reversalMs <= 0 ||", replacement: "if (reversalMs < Infinity ||", rule: "A tenure that ends before it starts causes a gap.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-clock-step-without-gap', area: 'lease', file: 'src/history/gaps.ts', text: "if (!asksForTime(call)) return [];", replacement: "if (!asksForTime(call) || highest > 0) return [];", rule: "The period that the logged times repeat is a gap.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-rollback-without-gap', area: 'lease', file: 'src/history/witness.ts', text: "return settledTerm >= this.#liveTerm;", replacement: "return settledTerm >= Math.min(0, this.#liveTerm);", rule: "An election that no process has witnessed may follow a rollback.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-every-election-is-a-gap', area: 'lease', file: 'src/history/witness.ts', text: "return settledTerm >= this.#liveTerm;", replacement: "return settledTerm >= Math.max(Infinity, this.#liveTerm);", rule: "An election that a process has witnessed is no gap.", source: 'docs/internals/history.md', code: 'TENURE' },
{
name: 'history-restore-without-gap', area: 'lease', file: 'src/history/page.ts', text: "=== '' ? bootstrap : 0;", replacement: "=== '' ? bootstrap : bootstrap;", rule: "The time before a restore is a gap, unless a member has its history.", source: 'docs/internals/history.md', code: 'NOBODY' },
{
name: 'history-snapshot-without-gap', area: 'lease', file: 'src/history/recorder.ts', text: "this.closeBlock(revision);", replacement: "", rule: "The revisions that a snapshot skips are a gap.", source: 'docs/internals/history.md', code: 'NOBODY' },
];
