/** Runs the built classes with the libraries that Spring Boot manages, as an application does. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { javaCommand, QUICK_JAVA } from './toolchain.js';

const BOOT = '4.2.1';
/** As one of the further libraries, it instruments the program. */
export const AGENT = 'io.opentelemetry.javaagent:opentelemetry-javaagent:2.34.0';
export const JUNIT = [
  'org.junit.platform.console.ConsoleLauncher',
  'execute',
  '--fail-if-no-tests',
  '--disable-ansi-colors',
];

const LIBRARIES = [
  'org.springframework.data:spring-data-jpa',
  'org.hibernate.orm:hibernate-core',
  'org.hibernate.orm:hibernate-jcache',
  'com.github.ben-manes.caffeine:jcache',
  'com.zaxxer:HikariCP',
  'org.postgresql:postgresql',
  'org.mariadb.jdbc:mariadb-java-client',
  'com.mysql:mysql-connector-j',
  'redis.clients:jedis',
  'io.lettuce:lettuce-core',
  'com.google.code.gson:gson',
  'org.junit.jupiter:junit-jupiter',
  'org.junit.platform:junit-platform-console',
];
/** The agent exports nothing, and looks up nothing about its host. */
const AGENT_FLAGS = [
  ...['traces', 'metrics', 'logs'].map((signal) => `-Dotel.${signal}.exporter=none`),
  '-Dotel.java.enabled.resource.providers=none',
];

function coordinates(library: string): string {
  const tags = ['groupId', 'artifactId', 'version'];
  return library
    .split(':')
    .map((part, at) => `<${tags[at]}>${part}</${tags[at]}>`)
    .join('');
}

/** Returns the paths of `libraries` and their dependencies, in the versions that Spring Boot manages. */
export async function resolveJars(libraries: readonly string[]): Promise<string[]> {
  const pom = `<project><modelVersion>4.0.0</modelVersion><artifactId>libraries</artifactId>
    <parent>${coordinates(`org.springframework.boot:spring-boot-dependencies:${BOOT}`)}<relativePath/></parent>
    <dependencies>${libraries.map((each) => `<dependency>${coordinates(each)}</dependency>`).join('')}</dependencies></project>`;
  const words = [
    '--batch-mode',
    '--quiet',
    'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath',
    '-Dmdep.outputFile=path',
  ];
  const cwd = await mkdtemp(join(tmpdir(), 'fencepost-jars-'));
  try {
    await writeFile(join(cwd, 'pom.xml'), pom);
    await execute('mvn', words, { cwd, env: { ...process.env, ...QUICK_JAVA } });
    return (await readFile(join(cwd, 'path'), 'utf8')).split(':');
  } finally {
    await rm(cwd, { recursive: true });
  }
}

/** Returns the flags of `java`. The last one is the class path. */
export async function javaFlags(more: readonly string[]): Promise<string[]> {
  const [, ...flags] = await javaCommand();
  const own = (flags.pop() ?? '').split(':').filter((path) => path.startsWith(ROOT));
  const jars = await resolveJars([...LIBRARIES, ...more]);
  const agent = jars.find((jar) => jar.includes('opentelemetry-javaagent'));
  const path = [...own, ...jars.filter((jar) => jar !== agent)].join(':');
  return [...(agent === undefined ? [] : [`-javaagent:${agent}`, ...AGENT_FLAGS]), ...flags, path];
}
