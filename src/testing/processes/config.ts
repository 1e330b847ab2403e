/** The configuration of a new cluster whose nodes all run on this machine. */
import { join } from 'node:path';
import { freeAddress } from './ports.js';

/** Where a node listens and stores its data. */
export interface NodePlace {
  readonly name: string;
  readonly clientAddress: string;
  readonly peerAddress: string;
  readonly httpAddress: string;
  readonly apiAddress: string;
  readonly dataDir: string;
}

/** Settings as in a configuration file. An undefined value leaves the setting out. */
export type Settings = Readonly<Record<string, unknown>>;

/** Places the nodes `n1` to `n<count>` under `home`. `addressFor` gets the default port of each listener. */
export async function placeNodes(
  home: string,
  count: number,
  addressFor: (defaultPort: number) => Promise<string> = freeAddress,
): Promise<NodePlace[]> {
  const places: NodePlace[] = [];
  for (let number = 1; number <= count; number++)
    places.push({
      name: `n${number}`,
      clientAddress: await addressFor(7100 + number),
      peerAddress: await addressFor(7200 + number),
      httpAddress: await addressFor(7300 + number),
      apiAddress: await addressFor(7400 + number),
      dataDir: join(home, `n${number}`),
    });
  return places;
}

/** Returns the configuration file of `node`, in a cluster of `members`. `settings` take precedence. */
export function configText(node: NodePlace, members: readonly NodePlace[], settings: Settings): string {
  const { name, dataDir, clientAddress, peerAddress, httpAddress, apiAddress } = node;
  const config = {
    nodeId: name,
    dataDir,
    clientAddress,
    peerAddress,
    httpAddress,
    apiAddress,
    members: members.map((member) => ({ nodeId: member.name, peerAddress: member.peerAddress })),
    ...settings,
  };
  return `${JSON.stringify(config, undefined, 2)}\n`;
}

/** Removes `NODE_OPTIONS`. A preloaded module could load real settings, as dotenv does, or keep a process from exiting. */
export function withoutPreloads(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...environment, NODE_OPTIONS: undefined };
}

/** Removes the `FENCEPOST_*` variables, which would override the configuration file of every node. */
export function withoutSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('FENCEPOST_')));
}
