import { readFileSync } from 'node:fs';

/** Returns the open-file limit of this process, or Infinity if the system has none. */
export function descriptorLimit(): number {
  const limit = Number(limitFromProc() ?? limitFromReport());
  return limit > 0 ? limit : Infinity;
}

function limitFromProc(): string | undefined {
  try {
    return /^Max open files +(\S+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}

/** The diagnostic report works without /proc, but is slow. */
function limitFromReport(): unknown {
  const report: { readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } } } =
    process.report.getReport();
  return report.userLimits?.open_files?.soft;
}
