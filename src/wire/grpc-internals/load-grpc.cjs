/** @type {typeof import('@grpc/grpc-js') | undefined} */
let grpc;

/**
 * Returns grpc-js, and loads it on first use. Loading takes a third of the client's start, which a program that never
 * connects can save. This file is CommonJS because only `require` is lazy, synchronous and understood by bundlers.
 * @returns {typeof import('@grpc/grpc-js')}
 */
module.exports = function loadGrpc() {
  grpc ??= require('@grpc/grpc-js');
  return grpc;
};
