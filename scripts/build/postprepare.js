/**
 * Builds `dist` after `npm ci` or `npm install` in a clone. npm installs a git URL by running `npm install` in a
 * temporary clone and packing the result without `prepack`, so that package gets its code from this script.
 *
 * The usual `prepare` script does not fit. npm treats it as an install script of each `npx fencepost` in a clone, which
 * `strict-allow-scripts` in `.npmrc` rejects. npm 10 also runs it for `npm pack --ignore-scripts`.
 */
import { build, checkNode, hasCompiler } from './prepare.js';

checkNode();
if (hasCompiler()) build();
else console.log('Fencepost was not built, because the development dependencies were omitted.');
