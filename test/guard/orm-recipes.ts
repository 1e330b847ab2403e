/** Reads the recipes of the two pages about ORMs. */
import { type Edition, TODAY } from '../suites/compat/editions.js';
import { withGuardRenamed } from '../suites/compat/history.js';
import { blocksIn } from '../support/snippets.js';

/** Returns today's recipe for a library, and each released one that differs. */
export function recipesOf(editions: readonly Edition[], library: string): { version: string; recipe: string }[] {
  const versionByRecipe = new Map<string, string>();
  for (const { version, text } of editions) {
    const [, section = ''] = withGuardRenamed(text).split(`### ${library}\n`);
    const [recipe] = blocksIn(section, 'ts');
    if (recipe === undefined && version === TODAY) throw new Error(`the page has no recipe for ${library}`);
    if (recipe !== undefined && !versionByRecipe.has(recipe)) versionByRecipe.set(recipe, version);
  }
  return [...versionByRecipe].map(([recipe, version]) => ({ version, recipe }));
}
