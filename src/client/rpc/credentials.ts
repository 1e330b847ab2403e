import type { ChannelCredentials } from '@grpc/grpc-js';
import loadGrpc from './load-grpc.cjs';

/** Creates the connector for one resolved address. */
type CreateConnector = ChannelCredentials['_createSecureConnector'];

/** Returns credentials that equal no others. grpc-js accepts only subclasses of its own class. */
export function customCredentials(secure: boolean, createConnector: CreateConnector): ChannelCredentials {
  return new (class extends loadGrpc().ChannelCredentials {
    override _isSecure(): boolean {
      return secure;
    }

    override _equals(other: ChannelCredentials): boolean {
      return this === other;
    }

    override _createSecureConnector(...parameters: Parameters<CreateConnector>): ReturnType<CreateConnector> {
      return createConnector(...parameters);
    }
  })();
}
