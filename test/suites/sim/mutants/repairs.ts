import type { Mutant } from './mutant.js';

const PEERS = 'src/replica/repair/peers.ts';
const STEP_ASIDE = 'src/replica/repair/step-aside.ts';
const OWN_DISK = 'src/replica/repair/own-disk.ts';
const REPLACE = 'src/storage/replace.ts';
const REWRITE = 'src/storage/rewrite.ts';
const BOOTSTRAP = 'src/bootstrap/machine.ts';
const REPAIR = { area: 'storage', source: 'docs/internals/repair.md' } as const;

/** Mutants of the rules by which a node finds damage and repairs itself. */
export const REPAIR_MUTANTS: readonly Mutant[] = [
  {
    ...REPAIR,
    name: 'scrub-skips-table',
    file: 'src/storage/scrub.ts',
    text: 'await checkTable();',
    replacement: 'if (count < 0) await checkTable();',
    rule: 'A running node rereads its state table.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'damaged-leader-stays',
    file: STEP_ASIDE,
    text: 'if (!hasBadDisk(repair) || time.nowMs',
    replacement: 'if (!hasBadDisk(repair) || time.nowMs > 0 || time.nowMs',
    rule: 'A leader that finds damage gives up its leadership.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'rewrite-without-setting',
    file: OWN_DISK,
    text: 'repair.damage === undefined || options.autoRepair !== true ||',
    replacement: 'repair.damage === undefined || options.tickMs < 0 ||',
    rule: 'Without the setting, a node only raises the alarm.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'rewrite-drops-last-writes',
    file: REWRITE,
    text: `await copy.repeat(backlog.splice(0));
      if (!isDeepStrictEqual(`,
    replacement: `if (backlog.length < 0 && !isDeepStrictEqual(`,
    rule: 'A new database repeats every write of the old one before it takes its place.',
  },
  {
    ...REPAIR,
    name: 'half-switched-database-refused',
    file: 'src/storage/directory.ts',
    text: 'return isBetweenRenames ? NEW_DATABASE : DATABASE;',
    replacement: 'return isBetweenRenames ? DATABASE : DATABASE;',
    rule: 'A start finishes the switch of a rewrite.',
  },
  {
    ...REPAIR,
    name: 'failing-node-always-spared',
    file: STEP_ASIDE,
    text: 'settled && 2 * working.length > configuration.voters.length ?',
    replacement: 'settled && working.length >= 0 ?',
    rule: 'A node with a failing disk stops only if a majority works without it.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'failing-node-keeps-running',
    file: OWN_DISK,
    text: 'repair.failing ??= detail;',
    replacement: 'repair.failing = undefined;',
    rule: 'A running node that needs a third repair within a day stops.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'third-repair-at-start',
    file: REPLACE,
    text: 'if (unfinished === undefined && isOneRepairTooMany(',
    replacement: 'if (unixMs < 0 && isOneRepairTooMany(',
    rule: 'A starting node that needs a third repair within a day stops.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'repair-before-commit',
    file: BOOTSTRAP,
    text: '(replacement === undefined || listingIsTentative !== true)',
    replacement: '(replacement === undefined || listingIsTentative !== false)',
    rule: 'A damaged directory stays untouched until a majority of the voters has agreed to its repair.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'damaged-node-bootstraps',
    file: BOOTSTRAP,
    text: ' && options.replacement?.hasOldFiles !== true;',
    replacement: ';',
    rule: 'Nodes that have lost their data never form a majority, or a new cluster beside a damaged one.',
    code: 'FORM',
  },
  {
    ...REPAIR,
    name: 'repairs-overlap',
    file: PEERS,
    text: 'if (unfinished.length > 0) return unfinished;',
    replacement: 'if (unfinished.length > 1) return unfinished;',
    rule: 'A leader repairs one node at a time.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'replaced-directory-returns',
    file: PEERS,
    text: 'if (cause === undefined && !isListed) return;',
    replacement: 'if (cause === undefined && !isListed && found.incarnation === node) return;',
    rule: 'A replaced directory that returns takes nothing.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'caller-takes-a-place',
    file: 'src/transport/transport.ts',
    text: 'onForm: options.onForm,',
    replacement: `onForm: (request) => {
        const { node } = request.hello;
        const outcome = identityOf({ ...request, bootstrapping: false, repairCause: 'empty' });
        this.#emit({ type: 'identified', node, peerAddress: this.#peers.get(node)?.address ?? '', outcome });
        return options.onForm(request);
      },`,
    rule: "Only the process at a member's recorded address can take its place.",
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'removed-node-repaired',
    file: PEERS,
    text: 'for (const { node, peerAddress } of suspects(context)) {',
    replacement: 'for (const { node, peerAddress } of [...suspects(context), ...options.addresses]) {',
    also: [
      {
        file: PEERS,
        text: "{ type: 'replace', node, peerAddress }",
        replacement:
          "{ type: listedMembers(context).some((each) => each.node === node) ? 'replace' : 'add', node, peerAddress }",
      },
    ],
    rule: 'A leader asks only the recorded addresses of its members, so a removed node stays removed.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'repair-in-mixed-cluster',
    file: PEERS,
    text: "if (unable === '')",
    replacement: 'if (unable.length >= 0)',
    rule: 'A cluster replaces no node until all its nodes have the setting.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'every-failure-is-damage',
    file: REPLACE,
    text: 'return isUnreadable(error) ?',
    replacement: 'return isUnreadable(error) || error instanceof Error ?',
    rule: 'A full disk is not damage.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'every-retirement-repaired',
    file: 'src/storage/retired.ts',
    text: 'isRepairCause(cause) ? { cause, detail } : undefined;',
    replacement: "isRepairCause(cause) ? { cause, detail } : { cause: 'damaged' as const, detail };",
    rule: 'A member that was replaced, or has the only copy of committed entries, does not repair itself.',
    code: 'REPAIR',
  },
  {
    ...REPAIR,
    name: 'interrupted-repair-starts-over',
    file: REPLACE,
    text: 'if (!names.includes(SETTING_ASIDE_FILE)) {',
    replacement: 'if (names.length > 0) {',
    rule: 'A repair that a crash has interrupted keeps the files that it has already set aside.',
    code: 'REPAIR',
  },
];
