/** Reads the recipes for ORMs from the manual. */
import { type Edition, TODAY } from '../suites/compat/editions.js';
import { blocksIn } from '../support/snippets.js';

/** Returns today's recipe for a library on PostgreSQL, and the released one if it differs. */
export function recipesOf(editions: readonly Edition[], library: string): { version: string; recipe: string }[] {
  const versionByRecipe = new Map<string, string>();
  for (const { version, text } of editions) {
    const [, rest = ''] = text.split(`### ${library}\n`);
    const [section = ''] = rest.split(/^#+ /m);
    const recipe = blocksIn(section, 'ts').find((code) => code.includes('postgresOrm('));
    if (recipe === undefined && version === TODAY) throw new Error(`the page has no recipe for ${library}`);
    if (recipe !== undefined && !versionByRecipe.has(recipe)) versionByRecipe.set(recipe, version);
  }
  return [...versionByRecipe].map(([recipe, version]) => ({ version, recipe }));
}

/** Returns code that names the transaction type of `guard` `Tx`, and compiles only if that type is exactly `expected`. */
export function declareTx(expected: string): string {
  return `type Tx = Parameters<Parameters<typeof guard.fenced>[1]>[0];
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
true satisfies Same<Tx, ${expected}>;
false satisfies Same<Tx, any>;`;
}
