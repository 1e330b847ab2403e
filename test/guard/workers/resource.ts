/** The interfaces that each kind of resource implements for `frame.ts`, in the test and in the worker. */
import type { FencedLease, Outcome } from '../../../src/guard/core/types.js';
import type { S3Location } from '../../support/third-party/s3.js';

/** How a guarded operation ended. */
export type Status = Outcome<unknown>['status'];

/** The test's handle on a running resource. The resource holds one string, which starts empty. */
export interface RunningResource extends AsyncDisposable {
  /** How workers reach the resource. It is passed to them as JSON. */
  readonly where: ResourceAddress;
  /** Reads the committed value. */
  read(): Promise<string>;
}

/** The address of a resource, from which `connectTo` in `connections.ts` makes a {@link Connection}. */
export type ResourceAddress =
  | { readonly kind: 'server'; readonly url: string }
  /** `package` is the root of the package whose HTTP client the worker uses. */
  | { readonly kind: 'http'; readonly url: string; readonly package: string }
  /** `package` is the root of the package whose gRPC client the worker uses. */
  | { readonly kind: 'grpc'; readonly address: string; readonly package: string }
  | { readonly kind: 'redis'; readonly driver: string; readonly port: number; readonly cluster: boolean }
  | { readonly kind: 's3'; readonly place: S3Location }
  | { readonly kind: 'dynamodb'; readonly url: string };

/** A worker's connection to the resource, with or without the guard. */
export interface Connection {
  /** Begins a tenure. Without a guard, it does nothing. */
  open(lease: FencedLease): Promise<Status>;
  read(): Promise<string>;
  write(lease: FencedLease, value: string): Promise<Status>;
}
