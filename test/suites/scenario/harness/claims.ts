/** A claim is the assertion in an `expect` line. Raft and lease scenarios share these types. */

/** Whether a claim holds, and the actual value for the failure message. */
export interface ClaimResult {
  readonly holds: boolean;
  readonly found: string;
}

/** Evaluates one kind of claim against a world. */
export type Claim<W> = (world: W, words: readonly string[]) => ClaimResult;

/** Returns undefined if the claim holds, and otherwise the failure message. A leading `not` negates the claim. */
export function checkClaim<W>(
  claims: Readonly<Record<string, Claim<W>>>,
  world: W,
  words: readonly string[],
): string | undefined {
  const negated = words[0] === 'not';
  const [name = '', ...rest] = negated ? words.slice(1) : words;
  const claim = claims[name];
  if (claim === undefined) throw new Error(`unknown claim "${name}"`);
  const { holds, found } = claim(world, rest);
  return holds !== negated ? undefined : `expect ${words.join(' ')}: found ${found}`;
}
