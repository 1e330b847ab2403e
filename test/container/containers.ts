/** Containers started by testcontainers. */
import { GenericContainer, Wait } from 'testcontainers';

/**
 * A container of a local image, not yet started, which is on `network` alone and known there by `name`. Its start waits
 * for nothing but the process: a node is not ready before the others run.
 */
export function containerOn(network: string, image: string, name: string): GenericContainer {
  // See support/containers.setup.ts.
  process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true';
  class Enclosed extends GenericContainer {
    constructor() {
      super(image);
      // The engine would ask the machine's resolver for the name of a container that is down.
      this.hostConfig.Dns = ['127.0.0.1'];
      this.createOpts.Healthcheck = { Test: ['NONE'] };
    }
  }
  // No alias: with one, testcontainers joins the default bridge too, which has a way out.
  return new Enclosed().withName(name).withNetworkMode(network).withWaitStrategy(Wait.forAll([]));
}
