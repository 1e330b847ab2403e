/** `npm run docs:site`: builds the manual's site into `.cache/site`. */
import { join } from 'node:path';
import { checkNode, installSiteTools, root } from '../../build/prepare.js';
import { buildSite } from './build.js';

checkNode();
installSiteTools();
const target = join(root, '.cache/site');
console.log('Building the site …');
try {
  buildSite(root, target);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}
console.log(`The site is in ${target}. To read it, run: npm start --prefix site`);
