/** Imports a module of `scripts`. The scripts have no declaration files, so the caller states the type. */
export async function loadScript<Module>(file: string): Promise<Module> {
  return (await import(new URL(`../../scripts/${file}`, import.meta.url).href)) as Module;
}
