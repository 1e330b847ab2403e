/** The commands for messages and links. Raft and lease scenarios share them. */
import { type Network, type Packet, parsePattern } from './network.js';

/** The part of a world that these commands use. */
export interface NetworkWorld {
  readonly network: Network;
  /** Delivers a packet to its recipient, even across a partition. */
  deliver(packet: Packet): void;
  /** Reports that a packet was dropped. */
  lost(packet: Packet): void;
  /** Checks the invariants after an event. */
  check(): void;
}

type Command = (world: NetworkWorld, words: readonly string[]) => void;

/** The commands by name. */
export const NETWORK_COMMANDS: Readonly<Record<string, Command>> = {
  hold: (world, words) => {
    world.network.holds.push(parsePattern(words));
  },
  release: (world, words) => {
    const pattern = parsePattern(words);
    const at = world.network.holds.findIndex((hold) => hold.text === pattern.text);
    if (at < 0) throw new Error(`there is no "hold ${pattern.text}" to release`);
    world.network.holds.splice(at, 1);
    for (const packet of world.network.take(pattern)) world.deliver(packet);
  },
  deliver: (world, words) => {
    const packets = world.network.take(parsePattern(words));
    if (packets.length === 0) throw new Error(`no held message matches "${words.join(' ')}"`);
    for (const packet of packets) {
      world.deliver(packet);
      world.check();
    }
  },
  drop: (world, words) => {
    const packets = world.network.take(parsePattern(words));
    if (packets.length === 0) throw new Error(`no held message matches "${words.join(' ')}"`);
    for (const packet of packets) world.lost(packet);
  },
  dup: (world, words) => {
    world.deliver(world.network.last(parsePattern(words)));
  },
  cut: (world, words) => {
    for (const word of words) world.network.partition(word);
  },
  heal: (world) => {
    world.network.heal();
  },
};
