import type { EarlierProtection, FenceStore, Protection, ResourceKind } from '../admin/store.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../output/print.js';
import { printableJson } from '../output/printable.js';

const NOTHING = 'nothing to apply: each fence is created on first use';

/** The steps that follow the schema. */
interface Setup {
  readonly grantee: string | undefined;
  readonly protections: readonly Protection[];
}

/** Runs `fence migrate --print`, which prints the migration without applying it. */
export function printMigration(kind: ResourceKind, { grantee, protections }: Setup, io: Io, json: boolean): number {
  const schema = kind.migration();
  const grant = grantee === undefined ? undefined : kind.grant?.(grantee);
  const protect = protections.length === 0 ? undefined : kind.protect?.(protections);
  const steps = [grant, protect].filter((sql) => sql !== undefined);
  const migration = schema && { ...schema, sql: schema.sql + steps.map((sql) => `\n${sql}\n`).join('') };
  if (json) io.out(printableJson(migration ?? { version: null, sql: '' }));
  // Standard output may be piped into a database client, so the message goes to standard error.
  else if (migration === undefined) io.err(`fence migrate: ${NOTHING}`);
  else io.out(migration.sql.trimEnd());
  return EXIT.ok;
}

/** Runs `fence migrate`, and prints the schema versions before and after. */
export async function migrate(
  store: FenceStore,
  kind: ResourceKind,
  { grantee, protections }: Setup,
  io: Io,
  json: boolean,
): Promise<number> {
  const shipped = kind.migration()?.version;
  const { before, replaced = [], skipped = [] } = await store.migrate(grantee, protections);
  // A newer, compatible schema stays as it is.
  const version = shipped === undefined ? undefined : Math.max(shipped, before ?? 0);
  print(
    io,
    json,
    {
      resource: store.name,
      before: before ?? null,
      after: version ?? null,
      ...(grantee === undefined ? {} : { granted: grantee }),
      ...(protections.length === 0 ? {} : { protected: protections }),
      ...(replaced.length === 0 ? {} : { replaced }),
      ...(skipped.length === 0 ? {} : { skipped }),
    },
    [
      ['resource', store.name],
      ...(version === undefined
        ? [['migrated', NOTHING] as const]
        : [
            ['version before', before === undefined ? 'none' : String(before)] as const,
            ['version now', { text: String(version), tone: 'good' }] as const,
          ]),
      ...(grantee === undefined ? [] : [['granted to', grantee] as const]),
      ...protections.map((each) => ['protected', describe(each)] as const),
      ...replaced.map((each) => ['replaced', { text: describe(each), tone: 'bad' }] as const),
      ...skipped.map((each) => ['not updated', { text: each, tone: 'bad' }] as const),
    ],
  );
  return EXIT.ok;
}

function describe({ table, by, value, columns, operations, mode }: EarlierProtection): string {
  return [
    `${table}, by the ${by} ${value}`,
    ...(operations === undefined ? [] : [`only the operations ${operations.join(', ')}`]),
    ...(columns === undefined ? [] : [`only the columns ${columns.join(', ')}`]),
    ...(mode === undefined ? [] : [`in ${mode} mode`]),
  ].join('; ');
}
