/** Runs the examples of the Go client's manual, and those of the last release. */
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { editionsOf } from '../../compat/editions.js';
import { POSTGRES } from '../../../support/third-party/postgres.js';
import { REDIS, RedisServer } from '../../../support/third-party/redis.js';
import { blocksIn } from '../../../support/snippets.js';
import { GoServers } from './servers.js';
import { DRIVER_TESTS, goMissing, goTest, manualBlock, MODULE, run } from './toolchain.js';

const MODULE_PATH = 'fencepost.invalid/fencepost';
/** Git may use only local repositories, whatever the go tool asks it for. */
const GIT_CONFIG = `[user]
name = test
email = test@fencepost.invalid
[protocol]
allow = never
[protocol "file"]
allow = always
`;
const STOCK = "create table stock as select 'a' as sku, 1000 as qty; grant select, update on stock to app";

let home: string;
let plain: ProcessNode;
let servers: GoServers;

const [, ...released] = await editionsOf('clients/go/README.md', 'go');

/** Starts PostgreSQL with the manual's table. */
async function startStock(context: TestContext) {
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  const { pool, app, owner } = await servers.startPostgres(kind);
  await pool.query(STOCK);
  return { pool, env: { FENCEPOST_ENDPOINTS: plain.clientAddress, DATABASE_URL: app, OWNER_URL: owner } };
}

/** Creates a module with the pinned drivers, whose test calls the functions of a manual. */
async function createProject(folder: string, manual: string): Promise<void> {
  await mkdir(folder);
  for (const file of ['go.mod', 'go.sum']) await cp(join(DRIVER_TESTS, file), join(folder, file));
  const callers = await readFile(join(import.meta.dirname, 'manual_test.go'), 'utf8');
  await writeFile(join(folder, 'main_test.go'), [callers, ...blocksIn(manual, 'go')].join('\n'));
}

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-go-'));
  servers = new GoServers(home);
  if (goMissing === undefined) plain = await servers.startNode();
});

beforeEach((context) => {
  if (goMissing !== undefined) context.skip(goMissing);
});

afterAll(async () => {
  await servers[Symbol.asyncDispose]();
  await rm(home, { recursive: true, force: true });
});

describe("the Go client's manual", () => {
  it.for(released)('of $version runs', async ({ version, text }, context) => {
    if (REDIS.missing !== undefined) context.skip(REDIS.missing);
    await using redis = await RedisServer.start();
    const { pool, env } = await startStock(context);
    const project = join(home, version);
    await createProject(project, text);
    await run(['go', 'mod', 'edit', '-replace', `${MODULE_PATH}=${MODULE}`], project);
    expect(await goTest(project, { ...env, REDIS_ADDRESS: `127.0.0.1:${redis.port}` })).toEqual(['TestManual']);
    expect((await pool.query('select qty from stock')).rows).toEqual([{ qty: 998 }]);
  });

  it('runs when the go tool fetches the client from a git URL', async (context) => {
    if (REDIS.missing !== undefined) context.skip(REDIS.missing);
    await using redis = await RedisServer.start();
    const { pool, env } = await startStock(context);
    const [source, project] = [join(home, 'source'), join(home, 'project')];
    const variables = {
      // The manual's commands write to these two files.
      GIT_CONFIG_GLOBAL: join(home, 'gitconfig'),
      GOENV: join(home, 'goenv'),
      REDIS_ADDRESS: `127.0.0.1:${redis.port}`,
      ...env,
    };
    await writeFile(variables.GIT_CONFIG_GLOBAL, GIT_CONFIG);
    await writeFile(variables.GOENV, await run(['sh', '-c', 'cat "$(go env GOENV)" 2>/dev/null || true']));
    const shell = (script: string, folder = project): Promise<string> => run(['sh', '-ec', script], folder, variables);
    // A new repository also has the uncommitted changes.
    await cp(MODULE, join(source, 'clients/go'), { recursive: true });
    await shell('git init --initial-branch main; git add .; git commit --message client', source);

    // The project starts with the pinned drivers, but without the client.
    await createProject(project, await readFile(join(MODULE, 'README.md'), 'utf8'));
    await shell(`go mod edit -module project -droprequire ${MODULE_PATH} -dropreplace ${MODULE_PATH}`);
    await shell(manualBlock('From a git URL').replace('/path/to/fencepost', source));
    await rm(source, { recursive: true });

    expect(await shell(`go list -m ${MODULE_PATH}`)).toMatch(/=> \S+ v0\.0\.0-\d{14}-\w{12}\n/);
    expect(await goTest(project, variables, '-vet=all')).toEqual(['TestManual']);
    expect((await pool.query('select qty from stock')).rows).toEqual([{ qty: 998 }]);
    await expect(pool.query('update stock set qty = 0')).rejects.toThrow('protected');
  });
});
