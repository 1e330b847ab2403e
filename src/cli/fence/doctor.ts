import { UnexpectedAnswerError } from '../../client/errors.js';
import type { FenceStore, StoredFence } from '../admin/store.js';
import { type ConnectionSettings, withCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printable, printableJson } from '../output/printable.js';
import { type Cell, pairs, toned } from '../output/table.js';
import { type Acceptance, isProblem, judge, type JudgedFinding, unmatchedNotes } from './accept.js';
import { aboveCluster, beyondMaxFloor, type ComparedCluster, type Floor, floorsOf, maxFloor } from './floor.js';
import { dateOf } from './stored.js';

interface Report {
  readonly resource: string;
  /** The number of fences, or undefined if they cannot be read. */
  readonly fences: number | undefined;
  readonly cluster: ComparedCluster | undefined;
  readonly floors: readonly Floor[];
  readonly findings: readonly JudgedFinding[];
}

interface Request {
  /** The cluster whose tokens are compared with the fences. */
  readonly where: ConnectionSettings | undefined;
  readonly acceptances: readonly Acceptance[];
}

/** Runs `fence doctor`. Returns 0 if it finds no problem; notes and accepted findings do not count. */
export async function doctor(
  store: FenceStore,
  { where, acceptances }: Request,
  io: Io,
  json: boolean,
): Promise<number> {
  const { findings, inherited = [], readable } = await store.diagnose();
  const fences: StoredFence[] = [];
  if (readable) for await (const fence of store.fences()) fences.push(fence);
  // Read the revision after the fences, so that it covers every legitimate token among them.
  const cluster = where === undefined ? undefined : await clusterAt(where, io);
  const limit = maxFloor(Date.now());
  const all = [
    ...findings,
    ...beyondMaxFloor(fences, limit),
    ...(cluster === undefined ? [] : aboveCluster(fences, cluster, limit)),
  ];
  const report: Report = {
    resource: store.name,
    fences: readable ? fences.length : undefined,
    cluster,
    floors: floorsOf(fences, limit),
    findings: judge(all, inherited, acceptances),
  };
  if (json) io.out(printableJson(asJson(report)));
  else show(report, io);
  for (const note of unmatchedNotes(acceptances, report.findings)) io.err(`fencepost fence: ${printable(note)}`);
  return report.findings.some(isProblem) ? EXIT.no : EXIT.ok;
}

/** Uses a linearizable read, because the revision of a lagging follower would make a valid token look forged. */
async function clusterAt(where: ConnectionSettings, io: Io): Promise<ComparedCluster> {
  return await withCluster(io, where, async (cluster) => {
    const { header } = await cluster.call({
      type: 'list',
      prefix: '',
      pageSize: 1,
      after: '',
      freshness: 'linearizable',
    });
    if (header === undefined) throw new UnexpectedAnswerError('the response has no header with a revision');
    return { name: header.cluster, revision: BigInt(header.revision) };
  });
}

function show({ resource, fences, cluster, floors, findings }: Report, io: Io): void {
  const problemCount = findings.filter(isProblem).length;
  const acceptedCount = findings.filter(({ accepted }) => accepted).length;
  const rows: (readonly [string, Cell])[] = [
    ['resource', resource],
    ['fences', fences === undefined ? { text: 'cannot be read', tone: 'bad' } : String(fences)],
    ...(cluster === undefined ? [] : [['cluster', `${cluster.name}, revision ${cluster.revision}`] as const]),
    ...floors.map(({ issuer, floor }) => ['floor', `${floor}, ${issuer ?? 'no issuer named'}`] as const),
    ['found', problemCount === 0 ? { text: 'nothing', tone: 'good' } : { text: String(problemCount), tone: 'bad' }],
    ...(acceptedCount === 0 ? [] : [['accepted', String(acceptedCount)] as const]),
  ];
  io.out(pairs(rows, io.colour));
  for (const finding of findings) {
    const { code, subject, message, accepted } = finding;
    const label = accepted === true ? 'accepted' : 'note';
    const head = isProblem(finding) ? toned(code, 'bad', io.colour) : toned(`${label}: ${code}`, 'dim', io.colour);
    io.out(`\n${head}: ${toned(subject, 'strong', io.colour)}\n  ${printable(message)}`);
  }
}

function asJson({ resource, fences, cluster, floors, findings }: Report): unknown {
  return {
    resource,
    fences: fences ?? null,
    cluster: cluster === undefined ? null : { name: cluster.name, revision: String(cluster.revision) },
    floors: floors.map(({ issuer, floor }) => ({
      issuer: issuer ?? null,
      floor: String(floor),
      date: dateOf(floor) ?? null,
    })),
    findings,
  };
}
