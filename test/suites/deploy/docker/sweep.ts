import { spawnSync } from 'node:child_process';

/** Removes every container, network and volume with `prefix` in its name. It is synchronous, so it works at exit. */
export function sweep(prefix: string): void {
  const kinds = [
    { kind: 'container', list: ['--all'], remove: ['--force', '--volumes'] },
    { kind: 'network', list: [], remove: [] },
    { kind: 'volume', list: [], remove: [] },
  ];
  for (const { kind, list, remove } of kinds) {
    const found = spawnSync('docker', [kind, 'ls', '--quiet', ...list, '--filter', `name=${prefix}`], {
      encoding: 'utf8',
    });
    if (found.status !== 0 || found.stdout === '') continue;
    spawnSync('docker', [kind, 'rm', ...remove, ...found.stdout.trim().split('\n')], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  }
}
