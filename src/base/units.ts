/** Parses durations and sizes as people type them. A number without a unit is never accepted: its meaning is unclear. */

/** How a duration is written, for error messages. */
export const DURATION_FORM = 'a number with a unit (ms, s, m, h or d), such as 30s or 1h30m';
/** How a size is written, for error messages. */
export const SIZE_FORM = 'a number with a unit (B, kB, MB, GB, TB, KiB, MiB, GiB or TiB), such as 512MiB';

const MILLISECONDS: readonly (readonly [unit: RegExp, ms: number])[] = [
  [/^(ms|msecs?|millis(econds?)?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];
const DURATION_PART = /(\d+(?:\.\d+)?|\.\d+) ?([a-z]+) ?/gy;
/** `Mi` is the Kubernetes spelling. A lone `M` is rejected: it is decimal in Kubernetes and binary in systemd. */
const SIZE = /^(\d+(?:\.\d+)?|\.\d+) ?(?:b|([kmgt])(b|ib?))$/;

/** Returns the milliseconds of a duration such as `30s`, `1.5h` or `1h30m`, or undefined if `text` is not one. */
export function parseDuration(text: string): number | undefined {
  const typed = text.trim().toLowerCase();
  let total = 0;
  let length = 0;
  for (const [part, amount, unit = ''] of typed.matchAll(DURATION_PART)) {
    total += Number(amount) * (MILLISECONDS.find(([names]) => names.test(unit))?.[1] ?? NaN);
    length += part.length;
  }
  // A fraction of a millisecond is rejected, not rounded: a wait of `0.1ms` would become no wait.
  const ms = Math.round(total);
  return length > 0 && length === typed.length && Number.isSafeInteger(ms) && Math.abs(total - ms) < 1e-4
    ? ms
    : undefined;
}

/** Returns the bytes of a size such as `512MiB` or `1.5GB`, rounded to a whole byte, or undefined if `text` is not one. */
export function parseSize(text: string): number | undefined {
  const [, amount, prefix, suffix] = SIZE.exec(text.trim().toLowerCase()) ?? [];
  const power = prefix === undefined ? 0 : 'kmgt'.indexOf(prefix) + 1;
  const bytes = Math.round(Number(amount) * (suffix === 'b' ? 1_000 : 1_024) ** power);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}
