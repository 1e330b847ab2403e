import { onTestFinished } from 'vitest';
import { buildInterpreter, goMissing } from '../../suites/clients/go/toolchain.js';
import { testPrograms } from './suite.js';

testPrograms([
  {
    name: 'GORM',
    missing: goMissing,
    full: true,
    sessions: ['fresh'],
    keepsEntities: false,
    tracksEntities: false,
    branches: ['fresh'],
    hasCache: false,
    hasTimeout: true,
    async launch() {
      const program = await buildInterpreter();
      onTestFinished(() => program[Symbol.asyncDispose]());
      return { command: [program.path] };
    },
  },
]);
