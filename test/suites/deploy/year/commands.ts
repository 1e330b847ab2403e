/** The year states each task in the flags of `init`, which the last release needs too. This file spells them for `deploy`. */
import assert from 'node:assert/strict';

/** A value is one word of a shell. */
const FLAG = /--([a-z-]+)(?: (?!--)((?:'[^']*'|"[^"]*"|\\.|[^\s'"])+))?/g;
/** The flags that become a subcommand, with their value as its operand. */
const SUBCOMMANDS = {
  restore: 'restore',
  recover: 'recover',
  bootstrap: 'bootstrap',
  move: 'move',
  readdress: 'readdress',
  upgrade: 'upgrade',
  'rotate-ca': 'rotate-ca',
  rotate: 'rotate-token',
  revoke: 'revoke',
  remove: 'remove-node',
  backup: 'schedule-backups',
  client: 'add-client',
  operator: 'add-operator',
};
const RENAMED: Record<string, string> = { 'drop-old': 'mistyped', 'backup-keep': 'keep', replace: 'reinstall' };

/** Returns the words after `fencepost deploy`. `addsNodes` tells a new node from a new address. */
export function deployWords(flags: string, addsNodes: boolean): string {
  const given = [...flags.matchAll(FLAG)].map(([, flag = '', value = '']) => ({ flag, value }));
  const has = (flag: string): boolean => given.some((each) => each.flag === flag);
  const spell = (subcommand: string, ...operandFlags: string[]): string => {
    const words = given.map(({ flag, value }) => {
      if (operandFlags.includes(flag)) return value;
      return flag === 'drop-old' && has('rotate') ? '--leaked' : `--${RENAMED[flag] ?? flag} ${value}`;
    });
    return [subcommand, ...words.filter((word) => word !== '')].join(' ');
  };
  if (flags === '') return 'renew';
  if (has('cluster')) return spell('create');
  for (const [flag, subcommand] of Object.entries(SUBCOMMANDS))
    if (has(flag)) return spell(subcommand, flag, ...(flag === 'move' || flag === 'readdress' ? ['node'] : []));
  if (has('node')) return spell(addsNodes ? 'add-node' : 'replace-host', 'node');
  assert.ok(has('replace'), `deploy has no task for ${flags}`);
  return spell('reinstall', 'replace');
}
