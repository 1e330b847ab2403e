/** `fence doctor --accept`: the findings that an operator has chosen to live with. */
import type { Finding, InheritedFinding } from '../admin/store.js';
import type { Input } from '../arguments/input.js';

const CODE_AND_SUBJECT = /^([a-z]+(?:-[a-z]+)*)(?:=(.+))?$/s;
/** With one of these findings, `doctor` skips checks or cannot read the fences. Exit code 0 would then prove nothing. */
const UNACCEPTABLE_CODES = ['not-migrated', 'procedure-missing', 'fence-table', 'damaged'];

export interface Acceptance {
  readonly code: string;
  /** Undefined stands for every subject. */
  readonly subject: string | undefined;
}

type Heading = Pick<Finding, 'code' | 'subject'>;

export interface JudgedFinding extends Finding {
  /** Only an accepted fault has this field. */
  readonly accepted?: true;
}

export function readAcceptances(input: Input): readonly Acceptance[] {
  return input.texts('accept').flatMap((text) => {
    const [, code, subject] = CODE_AND_SUBJECT.exec(text) ?? [];
    if (code === undefined)
      input.addProblem(
        `--accept ${JSON.stringify(text)} must be CODE or CODE=SUBJECT, such as not-durable=fsync for the finding "not-durable: fsync"`,
      );
    else if (UNACCEPTABLE_CODES.includes(code))
      input.addProblem(
        `--accept cannot accept ${code}, because with that finding doctor cannot check the fences: remove the flag, and apply the finding's remedy`,
      );
    else return [{ code, subject }];
    return [];
  });
}

/** Marks the accepted faults, and adds those that an accepted role would hide. Problems come first, and notes last. */
export function judge(
  findings: readonly Finding[],
  inherited: readonly InheritedFinding[],
  acceptances: readonly Acceptance[],
): readonly JudgedFinding[] {
  const isAccepted = (finding: Heading): boolean => acceptances.some((each) => matches(each, finding));
  const uncovered = inherited.filter(({ role, finding }) => isAccepted({ code: finding.code, subject: role }));
  const all = [...findings, ...uncovered.map(({ finding }) => finding)];
  const faults = all.filter(({ weight }) => weight === 'fault');
  return [
    ...faults.filter((fault) => !isAccepted(fault)),
    ...faults.filter(isAccepted).map((fault) => ({ ...fault, accepted: true as const })),
    ...all.filter(({ weight }) => weight === 'note'),
  ];
}

/** Whether the finding makes `doctor` exit with code 1. */
export function isProblem({ weight, accepted }: JudgedFinding): boolean {
  return weight === 'fault' && accepted !== true;
}

/** Returns a note for each acceptance that matches no finding. It is mistyped, or its finding has gone. */
export function unmatchedNotes(acceptances: readonly Acceptance[], findings: readonly Finding[]): readonly string[] {
  return acceptances
    .filter((each) => !findings.some((finding) => matches(each, finding)))
    .map(({ code, subject }) => (subject === undefined ? code : `${code}=${subject}`))
    .map((text) => `--accept ${text} matches no finding. Each flag takes one CODE=SUBJECT, spelled as in the report.`);
}

function matches(acceptance: Acceptance, { code, subject }: Heading): boolean {
  return acceptance.code === code && namesSubject(acceptance, subject);
}

/** A shell removes the quotes of a MySQL account that is pasted from the report. */
function namesSubject({ subject: named }: Acceptance, subject: string): boolean {
  return named === undefined || named === subject || named === subject.replace(/^'(.*)'@'(.*)'$/s, '$1@$2');
}
