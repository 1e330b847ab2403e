/** Mutants of the SQL files. Each removes one safety rule: it replaces every `from` by `to`. */
export type Mutants = Readonly<Record<string, readonly (readonly [from: string, to: string])[]>>;

export function mutated(sql: string, changes: Mutants[string]): string {
  return changes.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`the SQL no longer has: ${from}`);
    return text.replaceAll(from, () => to);
  }, sql);
}
