import { fileURLToPath } from 'node:url';

/** The folder of the `.proto` files. */
export const PROTO_DIRECTORY = fileURLToPath(new URL('../../proto/', import.meta.url));
