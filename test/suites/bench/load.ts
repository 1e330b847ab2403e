/** Imports a module of `scripts/bench`. The scripts have no declaration files, so the caller states the type. */
export async function loadBench<Module>(file: string): Promise<Module> {
  return (await import(new URL(`../../../scripts/bench/${file}`, import.meta.url).href)) as Module;
}
