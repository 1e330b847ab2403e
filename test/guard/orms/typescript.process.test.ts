/** Runs the generated programs in each library that `postgresOrm` takes. */
import { copyFile, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { onTestFinished } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { UserProject } from '../../support/snippets.js';
import type { Launch } from './interpreter.js';
import { testPrograms } from './suite.js';

const NPM = resolve('test/support/third-party/node_modules');
const PACKAGES = ['pg', 'drizzle-orm', 'kysely', 'knex', 'typeorm', 'sequelize', 'postgres', '@prisma'];
const model = (name: string): string => `model ${name} {\n  id Int @id\n  balance Int\n}\n`;
const PRISMA_SCHEMA = `generator client {\n  provider = "prisma-client-js"\n  output = "./generated"\n}
datasource db {\n  provider = "postgresql"\n}\n${model('plain')}${model('versioned')}`;

async function launch(library: string): Promise<Launch> {
  const project = await UserProject.create();
  onTestFinished(() => project[Symbol.asyncDispose]());
  for (const name of PACKAGES) await symlink(join(NPM, name), join(project.home, 'node_modules', name));
  for (const name of ['interpreter.mjs', 'libraries.mjs'])
    await copyFile(join(import.meta.dirname, 'typescript', name), join(project.home, name));
  if (library === 'Prisma 7') {
    await writeFile(join(project.home, 'schema.prisma'), PRISMA_SCHEMA);
    // Generating a client needs no schema engine. Naming an existing program keeps Prisma from downloading one.
    const env = { ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true' };
    await execute(join(NPM, '.bin/prisma'), ['generate'], { cwd: project.home, env });
  }
  return { command: [process.execPath, join(project.home, 'interpreter.mjs'), library] };
}

const LIBRARIES = [
  { name: 'Drizzle', hasCache: true },
  { name: 'TypeORM', hasCache: true },
  { name: 'an adapter', full: true, hasCache: true },
  { name: 'Kysely', full: true },
  { name: 'Knex', full: true },
  { name: 'Sequelize', full: true },
  { name: 'Prisma 7', full: true },
  { name: 'Prisma 8', full: true },
  { name: 'postgres.js', full: true, hasTimeout: false },
];

testPrograms(
  LIBRARIES.map((library) => ({
    sessions: ['fresh', 'fresh', 'joined'],
    branches: ['fresh'],
    keepsEntities: false,
    tracksEntities: false,
    hasCache: false,
    hasTimeout: true,
    ...library,
    launch: () => launch(library.name),
  })),
);
