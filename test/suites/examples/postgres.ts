/** The PostgreSQL for the examples that their READMEs set up with `psql`. */
import { POSTGRES } from '../../support/third-party/postgres.js';
import { installed } from './examples.js';

export const postgres = installed('psql') ? POSTGRES.find(({ bin }) => bin !== undefined) : undefined;
export const postgresMissing =
  postgres === undefined ? 'no PostgreSQL with psql: apt-get install postgresql' : undefined;
