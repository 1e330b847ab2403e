/** Tells MySQL from MariaDB, and supported versions from older ones. */

/** A server's product and version. */
export interface Server {
  readonly product: 'MariaDB' | 'MySQL';
  /** The version without suffixes, such as `8.4.2`. */
  readonly version: string;
}

/** The oldest supported versions. MySQL 8.0.29 added `create procedure if not exists`. */
const OLDEST = { MariaDB: '10.6', MySQL: '8.0.29' };

/** Parses the result of `version()`. */
export function serverOf(version: string): Server {
  return { product: version.includes('MariaDB') ? 'MariaDB' : 'MySQL', version: version.split('-')[0] ?? '' };
}

/** Returns why the procedures cannot be installed on this server, or undefined if they can. */
export function versionProblem({ product, version }: Server): string | undefined {
  if (version.localeCompare(OLDEST[product], 'en', { numeric: true }) >= 0) return undefined;
  return `${product} ${version} is not supported: upgrade the server to ${OLDEST[product]} or later`;
}
