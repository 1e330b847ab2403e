import { readFileSync } from 'node:fs';

/** @type {unknown} */
const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));

/** The version of the package, the chart, the image and the clients. */
export const { version } = /** @type {{ version: string }} */ (manifest);
