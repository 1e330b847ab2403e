/**
 * Finds where the nodes may run. The directory records what the operator typed, and nobody reports back whether the printed
 * steps were followed. If a run changes an address that the previous run gave, it may correct a typing error, or it may move
 * the node a second time. Its steps must work in both cases.
 */
import type { Deployment, Node } from './deployment.js';

interface Situation {
  readonly before: Deployment | undefined;
  /** The nodes before the run. */
  readonly known: readonly Node[];
  /** The nodes after the run. */
  readonly all: readonly Node[];
  /** The names of the nodes that the request gives an address. */
  readonly given: readonly string[];
  /** The addresses that the operator has declared mistyped. */
  readonly dropped: readonly string[];
  /** Whether an address that the previous run has already recorded still counts as a change of the host. */
  readonly repeats: boolean;
}

/** `NodeChanges` describes the fields. */
export function findWhereabouts(situation: Situation): { former: Node[]; earlier: Node[]; unconfirmed: Node[] } {
  const { before, known, all, given, dropped, repeats } = situation;
  const amends = amendsPreviousRun(situation);
  const unconfirmed = amends ? all.filter(({ name }) => before?.unconfirmed?.includes(name)) : [];
  const placesOfEach = all.map((node) => {
    const looksBack = (repeats || amends) && given.includes(node.name);
    const recorded = [...known, ...(looksBack ? (before?.former ?? []) : [])].filter(({ name }) => name === node.name);
    // A member has run at its oldest recorded address, even if that address was also mistyped for another node.
    const certain = unconfirmed.includes(node) ? undefined : recorded.at(-1);
    const possible = recorded.filter((place) => place === certain || !dropped.includes(place.hosts[0]));
    const elsewhere = possible.filter(({ hosts }) => hosts[0] !== node.hosts[0]);
    return elsewhere.filter(({ hosts }, at) => elsewhere.findIndex((other) => other.hosts[0] === hosts[0]) === at);
  });
  return {
    former: placesOfEach.flatMap((places) => places.slice(0, 1)),
    earlier: placesOfEach.flatMap((places) => places.slice(1)),
    unconfirmed,
  };
}

function amendsPreviousRun({ before, known, all, given, dropped }: Situation): boolean {
  const placedByPreviousRun = [...(before?.unconfirmed ?? []), ...(before?.former ?? []).map(({ name }) => name)];
  const hostOf = (nodes: readonly Node[], name: string): string | undefined =>
    nodes.find((node) => node.name === name)?.hosts[0];
  return given.some(
    (name) => placedByPreviousRun.includes(name) && (dropped.length > 0 || hostOf(known, name) !== hostOf(all, name)),
  );
}
