import { fileURLToPath } from 'node:url';

/**
 * The folder of the `.proto` files. It is next to `src` in the repository and next to `dist` in the package, so one
 * relative path works for the sources, the build and an installed package.
 */
export const PROTO_DIRECTORY = fileURLToPath(new URL('../../../proto/', import.meta.url));
