/**
 * `npm run check -- version`: fails if a copy of the version differs from package.json. `npm version` runs this script
 * with `--write`, which updates the copies.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../build/package-version.js';
import { root } from '../build/prepare.js';

const NUMBER = /\d+\.\d+\.\d+/.source;
const MAVEN = /<artifactId>fencepost[a-z-]*<\/artifactId>\s*<version>/;

/** The files that hold a copy, each with a pattern for the text before it. */
const COPIES = {
  'clients/go/otelfencepost/go.mod': /fencepost v/,
  'README.md': /is at version |fencepost-/,
  'clients/go/README.md': /GONOSUMDB\)"\n.*fencepost@v/,
  'clients/go/version.go': /Version = "/,
  'clients/java/pom.xml': MAVEN,
  'clients/java/client/pom.xml': MAVEN,
  'clients/java/client/src/main/java/dev/fencepost/opentelemetry/OpenTelemetryListener.java': /VERSION = "/,
  'clients/java/junit/pom.xml': MAVEN,
  'clients/java/shedlock/pom.xml': MAVEN,
  'clients/java/spring-boot-starter/pom.xml': MAVEN,
  'clients/java/tests/pom.xml': MAVEN,
  'clients/java/README.md': /:fencepost[a-z-]*:/,
  'clients/python/src/fencepost/__init__.py': /__version__ = "/,
  'cluster/Dockerfile': /image\.version="/,
  'cluster/chart/Chart.yaml': /^(?:version|appVersion): /,
  'cluster/chart/values.yaml': /fencepost:/,
  'examples/java/pom.xml': MAVEN,
  'examples/spring/README.md': MAVEN,
  'cluster/kubernetes/stateful-set.yaml': /fencepost:/,
  'cluster/kubernetes/updater.yaml': /fencepost:/,
  'docs/client.md': /fencepost-/,
  'docs/guides/spring.md': MAVEN,
  'docs/operations/deploy.md': /fencepost-/,
  'docs/operations/kubernetes.md': /fencepost:/,
  'docs/start/install.md': /fencepost-client-/,
  'docs/start/java.md': MAVEN,
  'src/client/opentelemetry/index.ts': /VERSION = '/,
  'test/suites/clients/conformance/telemetry/go.mod': /\/fencepost v/,
};

/** @param {string} problem */
function report(problem) {
  console.error(problem);
  process.exitCode = 1;
}

if (!new RegExp(`^${NUMBER}$`).test(version)) {
  report(`Version ${version} has a suffix, which npm and pip spell differently. Run: npm version MAJOR.MINOR.PATCH`);
  process.exit();
}
for (const [file, before] of Object.entries(COPIES)) {
  const text = readFileSync(join(root, file), 'utf8');
  const pattern = new RegExp(`(?<=${before.source})${NUMBER}`, 'gm');
  const copies = text.match(pattern);
  const stale = copies?.find((copy) => copy !== version);
  if (copies === null)
    report(`${file} has no version after ${String(before)}. Update the list in scripts/release/version.js.`);
  else if (stale === undefined) continue;
  else if (process.argv.includes('--write')) writeFileSync(join(root, file), text.replace(pattern, version));
  else report(`${file} has version ${stale}, but package.json has ${version}. Run: npm run version`);
}
