/** The steps for nodes that share a machine, where each runs from its folder. */
import { shellWord } from '../../../base/shell-word.js';
import type { Node } from '../deployment.js';
import type { Hosts, Source } from './hosts.js';
import { commandLine } from './shell.js';
import { chore, fencepost, restartGuard, type Step, step, typedChore } from './step.js';
import { chain, namesOf, type Path, pathWord } from './text.js';

/** `stamp` makes the names of this run's files unique. */
export function processHosts(path: Path, stamp: string): Hosts {
  const start: Hosts['start'] = (nodes, { form } = { form: false }) =>
    typedChore(
      form ? 'Start each node on its host. Leave out --form at every later start:' : 'Start each node on its host:',
      nodes.map(({ name }) => `fencepost start --config ${path(`${name}/node.yaml`)}${form ? ' --form' : ''}`),
    );
  const fill = ([{ name }, source]: readonly [Node, Source]): string[] => {
    const [data, old] = [path(`${name}/data`), path(`${name}/data.old-${stamp}`)];
    // A step that is pasted twice must keep the data that it has written.
    const setAside = `if [ ! -e ${old} ]; then mkdir -p ${data} && mv ${data} ${old}; fi`;
    if (source.type === 'bootstrap') return [setAside];
    if (source.type === 'empty') return [chain(commandLine(source.guard), setAside)];
    const flags = `--data-dir ${data} ${source.flags.map(shellWord).join(' ')}`;
    if (source.type === 'move') return [setAside, `[ -e ${old}/RETIRED ] || fencepost move --from ${old} ${flags}`];
    const command = source.type === 'restore' ? 'snapshot restore' : `recover --from ${old} --save`;
    return [setAside, `fencepost ${command} ${pathWord(source.file)} ${flags}`];
  };
  const update = (nodes: readonly Node[]): Step[] =>
    nodes.length === 0 ? [] : [chore(`If a node runs from a copy of its folder, update that copy: ${namesOf(nodes)}.`)];
  return {
    update,
    start,
    startFrom: (sources) => [
      ...typedChore('Set any old data directory aside, and prepare the new one:', sources.flatMap(fill)),
      ...start(
        sources.map(([node]) => node),
        { form: sources.every(([, { type }]) => type !== 'empty' && type !== 'move') },
      ),
    ],
    stop: (title, nodes, { after, guard } = {}) => [
      ...step(
        'Go on only if this command succeeds',
        [after, guard].flatMap((command) => (command === undefined ? [] : fencepost(...command))),
      ),
      ...(nodes.length === 0 ? [] : [chore(`${title}.`)]),
    ],
    check: () => [],
    uninstall: (nodes) => [chore(`Stop ${namesOf(nodes)}. Their data is in their folders.`)],
    restart: (nodes) => [
      ...update(nodes),
      ...nodes.flatMap((node) => [
        ...step('Go on only if this command succeeds', [fencepost(...restartGuard(node.name, nodes.length))]),
        chore(`Stop ${node.name}.`),
        ...start([node]),
      ]),
    ],
  };
}
