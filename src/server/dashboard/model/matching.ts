/** Decides which domains a search for a part of a name finds. */
import type { Domain } from '../api/types.js';

/** Reverses the escapes of `encodeDomain`, so that `M=C3=BCller` becomes `Müller`. */
function decoded(name: string): string {
  return name.replace(/(?:=[\dA-F]{2})+/g, (escapes) =>
    new TextDecoder().decode(Uint8Array.from(escapes.slice(1).split('='), (hex) => parseInt(hex, 16))),
  );
}

function folded(text: string): string {
  return text.normalize().toLowerCase();
}

/** Returns the domains whose name or holder contains `text`. List reports no waiters, so their names cannot match. */
export function matching(domains: readonly Domain[], text: string): Domain[] {
  const part = folded(text);
  return domains.filter(({ name, lease }) =>
    [name, decoded(name), lease?.holder ?? ''].some((each) => folded(each).includes(part)),
  );
}
