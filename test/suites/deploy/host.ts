/** A host that is a folder. The scripts in `hosts` stand in for scp, ssh and systemd, and find it in `$HOSTS`. */
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/processes/package.js';

/** Copies the stand-ins into `folder`, where a service's user can run them. Returns their entry for the path. */
export function installStandIns(folder: string): string {
  chmodSync(folder, 0o755);
  cpSync(join(ROOT, 'test/suites/deploy/hosts'), join(folder, 'stand-ins'), { recursive: true });
  return join(folder, 'stand-ins');
}

/** A new host is on, and has only an operating system. */
export class Host {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
    this.reinstall();
    mkdirSync(this.path('run'));
    writeFileSync(this.path('log'), '');
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** The output of its services. */
  get log(): string {
    return readFileSync(this.path('log'), 'utf8');
  }

  /** Whether its node runs, or systemd is about to restart it. */
  get runsNode(): boolean {
    return existsSync(this.path('run/fencepost.service.group'));
  }

  /** Deletes every program, user, setting and datum. The host must be off. */
  reinstall(): void {
    for (const name of ['root', 'opt', 'usr/local/bin', 'var/lib', 'etc', 'etc/systemd/system']) {
      rmSync(this.path(name), { recursive: true, force: true });
      mkdirSync(this.path(name), { recursive: true });
    }
    chmodSync(this.path('root'), 0o700);
    writeFileSync(this.path('etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
    writeFileSync(this.path('etc/group'), 'root:x:0:\n');
    writeFileSync(this.path('etc/login.defs'), '');
  }

  /** Kills its node. ssh and scp then fail. */
  powerOff(): void {
    if (this.runsNode) spawnSync('bash', ['-c', 'kill -9 -- "-$(<"$0")"', this.path('run/fencepost.service.group')]);
    rmSync(this.path('run'), { recursive: true, force: true });
  }
}
