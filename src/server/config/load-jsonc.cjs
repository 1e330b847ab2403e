/**
 * Returns `jsonc-parser`, and loads it on first use. Its UMD build fails inside a bundle, and `fencepost/testing` imports
 * this module without reading a file. Only `require` is both lazy and synchronous.
 * @returns {typeof import('jsonc-parser')}
 */
module.exports = function loadJsonc() {
  return require('jsonc-parser');
};
