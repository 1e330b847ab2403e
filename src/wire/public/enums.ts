import type { WireEnum } from './types.js';

/** Returns our name for an enum value, or undefined if this version does not know the value. */
export function known<T extends string>(names: Readonly<Record<T, string>>, value: WireEnum): T | undefined {
  for (const name in names) if (names[name] === value) return name;
  return undefined;
}
