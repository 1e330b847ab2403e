/** The Go client in the layout of the GOPROXY protocol. Building it needs no Go. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../build/package-version.js';
import { filesIn, put } from './files.js';
import { zip } from './zip.js';

/**
 * Writes the folder `go` of a release.
 * @param {string} from a copy of the sources
 * @param {string} to the release's folder
 */
export function buildGoProxy(from, to) {
  for (const client of ['clients/go', 'clients/go/otelfencepost']) addModule(from, join(from, client), to);
}

/**
 * @param {string} from a copy of the sources
 * @param {string} client the module's folder
 * @param {string} to the release's folder
 */
function addModule(from, client, to) {
  const manifest = readFileSync(join(client, 'go.mod'), 'utf8');
  const name = /^module (\S+)/m.exec(manifest)?.[1];
  if (name === undefined) throw new Error(`${client}/go.mod names no module.`);

  // These are the files that the go tool takes from a repository: no nested module, but the root's licence.
  const all = filesIn(client);
  const nested = all.filter((path) => path.endsWith('/go.mod')).map((path) => path.slice(0, -'go.mod'.length));
  const own = all.filter((path) => !nested.some((folder) => path.startsWith(folder)));
  const entries = [...own, 'LICENSE'].map((path) => ({
    name: `${name}@v${version}/${path}`,
    bytes: readFileSync(join(path === 'LICENSE' ? from : client, path)),
  }));

  const escaped = name.replace(/[A-Z]/g, (letter) => `!${letter.toLowerCase()}`);
  const folder = join(to, 'go', escaped, '@v');
  put(join(folder, 'list'), `v${version}\n`);
  put(join(folder, `v${version}.info`), `${JSON.stringify({ Version: `v${version}` })}\n`);
  put(join(folder, `v${version}.mod`), manifest);
  put(join(folder, `v${version}.zip`), zip(entries));
}
