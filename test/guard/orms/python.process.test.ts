import { join } from 'node:path';
import { PACKAGE, pythonMissing, pythonWith } from '../../suites/clients/python/environment.js';
import type { Launch } from './interpreter.js';
import { testPrograms } from './suite.js';

const COMMON = { missing: pythonMissing, tracksEntities: true, hasCache: false, hasTimeout: false };

const launcherOf = (orm: string) => async (): Promise<Launch> => ({
  command: [await pythonWith(), '-B', join(import.meta.dirname, 'interpreter.py'), orm],
  variables: { PYTHONPATH: join(PACKAGE, 'src') },
});

testPrograms([
  {
    ...COMMON,
    name: 'SQLAlchemy',
    sessions: ['fresh', 'kept', 'expiring', 'joined'],
    keepsEntities: true,
    branches: ['fresh'],
    launch: launcherOf('sqlalchemy'),
  },
  {
    ...COMMON,
    name: 'Django',
    sessions: ['fresh', 'joined'],
    keepsEntities: false,
    branches: [],
    launch: launcherOf('django'),
  },
]);
