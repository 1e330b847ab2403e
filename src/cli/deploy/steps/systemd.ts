/** The steps for nodes that each have a host, where `install.sh` runs them under systemd. */
import { basename } from 'node:path';
import { type Node, sshHostOf } from '../deployment.js';
import type { Hosts, Source } from './hosts.js';
import { DATA } from './on-host.js';
import { type Action, type Install, restartGuard, step, type Target } from './step.js';
import { namesOf } from './text.js';

/** `stamp` makes the names of this run's files unique. */
export function systemdHosts(stamp: string): Hosts {
  const copyOf = ({ name }: Node): string => `${name}-data-${stamp}`;
  const copy = ([node, source]: readonly [Node, Source]): Action[] =>
    source.type !== 'move' || source.from === node
      ? []
      : [{ type: 'copy data', target: targetOf(source.from), to: sshHostOf(node), copy: copyOf(node) }];
  const startFrom = ([node, source]: readonly [Node, Source]): Action[] => {
    const withData = (more: Partial<Install>): Install => install(node, { effect: 'new data', program: true, ...more });
    if (source.type === 'bootstrap') return [withData({ words: [`--bootstrap=${source.floor}`] })];
    if (source.type === 'empty') return [withData({ words: ['--empty'], guard: source.guard })];
    const writtenBy = (command: readonly string[], file?: string): Install =>
      withData({ words: ['--', ...command, ...source.flags], file });
    if (source.type === 'move') return [writtenBy(['move', '--from', source.from === node ? DATA : copyOf(node)])];
    const { file } = source;
    if (source.type === 'restore') return [writtenBy(['snapshot', 'restore', `./${basename(file)}`], file)];
    return [writtenBy(['recover', '--from', DATA, '--save', file]), { type: 'fetch', target: targetOf(node), file }];
  };
  return {
    update: (nodes, starts) =>
      step(
        'Give the running nodes their new files',
        nodes.map((node) => install(node, { words: starts ? [] : ['--no-start'] })),
        'Restart a node only if its installer says so',
      ),
    start: (nodes, { form } = { form: false }) =>
      step(
        `Install and start ${namesOf(nodes)}. Ports 7101 and 7201 must be open between the hosts, and 7101 and 7401 to clients`,
        nodes.map((node) => install(node, { program: true, words: form ? ['--form'] : [] })),
      ),
    startFrom: (sources) =>
      step(
        `Install and start ${namesOf(sources.map(([node]) => node))}. Any old data is kept beside ${DATA}`,
        // The copies come first, because a node may move to the old host of another.
        [...sources.flatMap(copy), ...sources.flatMap(startFrom)],
      ),
    stop: (title, nodes, conditions) =>
      step(
        title,
        nodes.map((node) => ({ type: 'stop', target: targetOf(node), ...conditions })),
        'Expect ssh to fail, and to stop nothing, on a host that is down or does not have that node',
      ),
    check: (nodes) =>
      step(
        'Check that this directory is up to date',
        nodes.map((node) => install(node, { effect: 'check', words: ['--check'] })),
        'Skip a host that is down, but do not go on if one rejects its folder',
      ),
    uninstall: (nodes) =>
      step(
        `Remove ${namesOf(nodes)} from their hosts, with all data`,
        nodes.map((node) => ({ type: 'uninstall', target: targetOf(node), what: 'node' })),
      ),
    restart: (nodes, program) =>
      step(
        'Restart one node at a time with its new files. Go on only while the cluster can spare the node',
        nodes.map((node) =>
          install(node, {
            effect: 'restart',
            program,
            words: ['--restart'],
            guard: restartGuard(node.name, nodes.length),
          }),
        ),
      ),
  };
}

function install(node: Node, more: Partial<Install>): Install {
  return { type: 'install', target: targetOf(node), effect: 'none', ...more };
}

function targetOf(node: Node): Target {
  return { name: node.name, host: sshHostOf(node) };
}
