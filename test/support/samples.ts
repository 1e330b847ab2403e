/** Parses Prometheus text. Each key is a name with its labels and without `fencepost_`: `role{role="leader"}`. */
export function samplesOf(text: string): Record<string, number> {
  const lines = [...text.matchAll(/^fencepost_(.+) (\S+)$/gm)];
  return Object.fromEntries(lines.map(([, name = '', value]) => [name, Number(value)]));
}
