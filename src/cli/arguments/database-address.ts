/** SQLAlchemy and Rails name their driver in the scheme of an address, as in `postgresql+psycopg2:` and `mysql2:`. */
export function withoutDriverName(address: string): string {
  return address.replace(/^(postgres|postgresql|mysql|mariadb)\+\w+:/, '$1:').replace(/^mysql2:/, 'mysql:');
}
