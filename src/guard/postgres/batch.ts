/** Sends several statements with bound parameters in one round trip. `pg` has no call for that. */
import { hasMethod } from '../core/has-method.js';
import type { PostgresConnection, PostgresResult, PostgresStatement } from './transaction.js';

/** The protocol layer of `pg`, which it gives to a custom query. */
interface Wire {
  readonly stream: { cork?(): void; uncork?(): void };
  sync(): void;
}

interface Query {
  readonly binary: boolean | undefined;
  submit(wire: Wire): void;
  /** Sends the statement in the extended protocol, and then a Sync message. */
  prepare(wire: Wire): void;
}

interface Parsers {
  getTypeParser(...type: unknown[]): unknown;
}

type QueryClass = new (
  config: PostgresStatement & {
    readonly binary?: boolean | undefined;
    readonly name?: string;
    readonly types?: object;
  },
  callback?: (error: Error | null, results: PostgresResult[]) => void,
) => Query;

/** Runs two or more statements until one fails. Returns undefined, and sends nothing, if the driver cannot batch. */
export function sendBatch(
  connection: PostgresConnection,
  statements: readonly PostgresStatement[],
): Promise<PostgresResult[]> | undefined {
  const Query = queryClassOf(connection);
  if (Query === undefined) return undefined;
  return new Promise((resolve, reject) => {
    const unencodable: (Error | null)[] = [];
    // This query collects all results, as it would for a string of several statements. Only tracers read its text, and
    // they add no comment to a query with a name. Without `types`, pg 8.12 uses the pool's parsers only for one result.
    const text = statements.map((statement) => statement.text).join(';\n');
    // Each result keeps this object, so it must not be the connection, which has the password.
    const types = { getTypeParser: (...type: unknown[]) => (connection as unknown as Parsers).getTypeParser(...type) };
    const batch = new Query({ text, name: '', types }, (error, results) => {
      const failure = unencodable[0] ?? error;
      if (failure === null) resolve(results);
      else reject(failure);
    });
    batch.submit = function (wire) {
      // After an error, the server skips everything up to the next Sync message. So the batch has only one.
      const unsynced = Object.create(wire, { sync: { value: () => undefined } }) as Wire;
      wire.stream.cork?.();
      for (const statement of statements) {
        new Query({ ...statement, binary: this.binary }, (error) => unencodable.push(error)).prepare(unsynced);
        if (unencodable.length > 0) break;
      }
      wire.sync();
      wire.stream.uncork?.();
    };
    (connection as unknown as { query(custom: Query): void }).query(withOwnMethods(batch));
  });
}

/** A tracer may copy a query without its prototype. `pg` would then send the batch, and crash on its results. */
function withOwnMethods(query: Query): Query {
  const members = query as unknown as Record<string, unknown>;
  const names = ['emit', 'listeners', ...Object.getOwnPropertyNames(Object.getPrototypeOf(query))];
  const methods = names.filter((name) => hasMethod(query, name));
  for (const name of methods) Object.assign(query, { [name]: members[name] });
  return query;
}

/** `pg-native` lacks `prepare`. `queryMode` rules out the old versions of `pg` that send a Sync after each result. */
function queryClassOf(connection: PostgresConnection): QueryClass | undefined {
  const { Query } = connection.constructor as { Query?: QueryClass };
  if (Query === undefined || !hasMethod(connection, 'getTypeParser')) return undefined;
  const sample = new Query({ text: '' });
  return hasMethod(sample, 'prepare') && 'queryMode' in sample ? Query : undefined;
}
