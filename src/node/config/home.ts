/** Expands `~` in paths. No shell does that for a file, for a service's variables or for `--flag=~/x`. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

/** The path to use, possibly with a warning, or the reason why there is none. Both texts follow the setting's name. */
export type Expansion = { readonly path: string; readonly warning?: string } | { readonly problem: string };

/** Replaces a leading `~` with `home`, or with the user's home directory if `home` is unset. */
export function expandHome(path: string, home: string | undefined): Expansion {
  if (!path.startsWith('~')) return { path };
  // Earlier releases took `~` literally. A node that moved to an empty directory would forget its votes and tokens.
  if (existsSync(path))
    return { path, warning: `means ${resolve(path)}, which exists, and not the home directory; write that path` };
  if (!/^~($|[/\\])/.test(path))
    return { problem: "cannot begin with another user's ~: write the full path, or begin it with ./" };
  try {
    return { path: join(home === undefined || home === '' ? homedir() : home, path.slice(1)) };
  } catch {
    return { problem: 'begins with ~, but this user has no home directory: write the full path' };
  }
}
