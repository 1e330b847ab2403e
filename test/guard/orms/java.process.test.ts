import { javaCommand, javaMissing } from '../../suites/clients/java/toolchain.js';
import { type Orm, testPrograms } from './suite.js';

const hibernate = (name: string, framework: string, features: Pick<Orm, 'sessions' | 'branches' | 'full'>): Orm => ({
  name,
  missing: javaMissing,
  keepsEntities: true,
  tracksEntities: true,
  hasCache: true,
  hasTimeout: true,
  ...features,
  launch: async () => ({ command: [...(await javaCommand()), 'dev.fencepost.orms.Interpreter', framework] }),
});

testPrograms([
  hibernate('Hibernate alone', 'plain', { sessions: ['fresh', 'joined'], branches: ['fresh'], full: true }),
  // Spring binds a transaction to its thread, so the work has no handle for a branch.
  hibernate('Hibernate under Spring', 'spring', { sessions: ['fresh', 'kept', 'joined'], branches: [] }),
]);
