import { GenericContainer, Wait } from 'testcontainers';

/**
 * Prepares a container of a local image. It is attached only to `network`, where its host name is `name`.
 * Starting it waits only for the process, because a node cannot become ready before its peers run.
 */
export function containerOn(network: string, image: string, name: string): GenericContainer {
  // See support/containers.setup.ts.
  process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true';
  class Enclosed extends GenericContainer {
    constructor() {
      super(image);
      // Otherwise the engine would ask the host's resolver for the name of a stopped container.
      this.hostConfig.Dns = ['127.0.0.1'];
      this.createOpts.Healthcheck = { Test: ['NONE'] };
    }
  }
  // No alias is set. With an alias, testcontainers also joins the default bridge, which has a route to the outside.
  return new Enclosed().withName(name).withNetworkMode(network).withWaitStrategy(Wait.forAll([]));
}
