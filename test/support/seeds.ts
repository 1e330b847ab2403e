/** Returns the seeds that an environment variable lists, or else those of `fallback`. */
export function seedsFrom(variable: string, fallback: string): number[] {
  return (process.env[variable] ?? fallback).split(',').flatMap((range) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) throw new Error(`${variable} takes seeds and ranges, such as 7,11-20, not "${range}"`);
    return Array.from({ length }, (_, at) => Number(first) + at);
  });
}
