/** `npm run build`: installs if needed, then type-checks `src` and compiles it into `dist`. */
import { build, checkNode, install } from './prepare.js';

checkNode();
install();
build({ typeCheck: true });
