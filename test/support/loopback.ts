import { randomInt } from 'node:crypto';

/** Returns a random prefix such as `127.31.5.`. Its addresses have the default ports free, which `init` assigns. */
export function loopbackNetwork(): string {
  return `127.${randomInt(1, 255)}.${randomInt(1, 255)}.`;
}
