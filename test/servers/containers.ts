/** Containers by testcontainers, which is installed in this folder. */
import { existsSync } from 'node:fs';
import type { GenericContainer } from 'testcontainers';

/** What is missing on this machine; undefined when nothing is. */
export const TESTCONTAINERS_MISSING = existsSync('test/servers/node_modules/testcontainers')
  ? undefined
  : 'missing: npm ci --prefix test/servers';

/**
 * A container of a local image, not yet started, which is on `network` alone and known there by `name`. Its start waits
 * for nothing but the process: a node is not ready before the others run.
 */
export async function containerOn(network: string, image: string, name: string): Promise<GenericContainer> {
  // See support/containers.setup.ts.
  process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true';
  const library = await import('testcontainers');
  class Enclosed extends library.GenericContainer {
    constructor() {
      super(image);
      // The engine would ask the machine's resolver for the name of a container that is down.
      this.hostConfig.Dns = ['127.0.0.1'];
      this.createOpts.Healthcheck = { Test: ['NONE'] };
    }
  }
  // No alias: with one, testcontainers joins the default bridge too, which has a way out.
  return new Enclosed().withName(name).withNetworkMode(network).withWaitStrategy(library.Wait.forAll([]));
}
