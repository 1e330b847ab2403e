/**
 * Returns the `Level` class, and loads it on first use. It needs a native addon, which a bundle lacks, and
 * `fencepost/testing` imports this module without opening a database. Only `require` is both lazy and synchronous.
 * @returns {typeof import('level').Level}
 */
module.exports = function loadLevel() {
  return require('level').Level;
};
