/** Sends each operation of the conformance kit as a fenced gRPC call to a real server. */
import { fencedCall } from '../../../src/guard/grpc/index.js';
import { builtModule } from '../killed.js';
import { CRASH_PRELUDE, type Transport } from '../service-store.js';
import { GrpcCaller, startGrpc } from './service.js';

/** A program whose service hangs inside its guarded work, and which sends that service one call. */
const CRASH = `
  import { Client, credentials, Server, ServerCredentials } from '@grpc/grpc-js';
  import { fencedCall, grpcFencing } from '${builtModule('guard/grpc/index.js')}';
  ${CRASH_PRELUDE}
  const fencing = grpcFencing({ domains: () => lease.domain });
  const same = (bytes) => bytes;
  const Do = {
    path: '/test.Store/Do', requestStream: false, responseStream: false,
    requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same,
  };
  const server = new Server();
  server.addService({ Do }, {
    Do: fencing.unary((call, leases) => guard.fenced(leases, async (data) => {
      data.put(lease.domain + ' ' + item, value);
      process.stdout.write('checked');
      await new Promise(() => setInterval(() => {}, 1000));
    })),
  });
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) => {
    const client = new Client('127.0.0.1:' + port, credentials.createInsecure());
    fencedCall(lease, (metadata, callback) =>
      client.makeUnaryRequest(Do.path, same, same, Buffer.alloc(0), metadata, callback));
  });`;

export const GRPC_TRANSPORT: Transport = {
  crash: CRASH,
  async start(service) {
    const listening = await startGrpc(service);
    const caller = new GrpcCaller(listening.url, fencedCall);
    return {
      call: (leases, address) => caller.call(leases, address),
      plainly: (address) => caller.plainly(address),
      [Symbol.asyncDispose]() {
        caller.close();
        return listening[Symbol.asyncDispose]();
      },
    };
  },
};
