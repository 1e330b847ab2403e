package sqlfence

import (
	"context"
	"database/sql"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	//go:embed fencing/postgres.sql
	postgresSchema string
	//go:embed fencing/mysql.sql
	mysqlSchema string
	//go:embed fencing/mysql-grant.sql
	mysqlGrants string

	mysqlDelimiter = regexp.MustCompile(`(?m)^(delimiter )?//\r?\n`)
	accountPart    = regexp.MustCompile(`^[^\p{Cc}\\]{1,255}$`)
)

// Migration says what [Migrate] does besides the schema. A protected table rejects every write outside a transaction
// that is fenced for its domain.
type Migration struct {
	// Grant is an existing role that may then use the fences, but not lower them. On MySQL it is USER or USER@HOST.
	Grant string
	// Protect maps each table to the domain of all its rows.
	Protect map[string]string
	// ProtectColumn maps each table to the column that holds the domain of each row.
	ProtectColumn map[string]string
}

// Migrate creates or upgrades the fencing objects on PostgreSQL, MySQL or MariaDB. Connect db as the owner of the tables,
// not as the application. Migrate may be repeated, and concurrent calls take turns.
//
// On PostgreSQL, a failure changes nothing. MySQL and MariaDB keep the completed steps, so repeat a failed call.
func Migrate(ctx context.Context, db *sql.DB, migration Migration) error {
	if err := migration.apply(ctx, db); err != nil {
		return fmt.Errorf("sqlfence: the migration failed: %w", err)
	}
	return nil
}

func (m Migration) apply(ctx context.Context, db *sql.DB) error {
	for table := range m.Protect {
		if _, ok := m.ProtectColumn[table]; ok {
			return fmt.Errorf("the table %q is in both Protect and ProtectColumn: remove one", table)
		}
	}
	var version string
	if err := db.QueryRowContext(ctx, "select version()").Scan(&version); err != nil {
		return err
	}
	if strings.Contains(version, "PostgreSQL") {
		return m.onPostgres(ctx, db)
	}
	return m.onMySQL(ctx, db)
}

// protect calls run for each table, with the statement for its kind of protection.
func (m Migration) protect(byDomain, byColumn string, run func(statement string, arguments ...any) error) error {
	for _, kind := range []struct {
		statement string
		tables    map[string]string
	}{{byDomain, m.Protect}, {byColumn, m.ProtectColumn}} {
		for _, table := range slices.Sorted(maps.Keys(kind.tables)) {
			if err := run(kind.statement, table, kind.tables[table]); err != nil {
				return fmt.Errorf("protecting %q by %q: %w", table, kind.tables[table], err)
			}
		}
	}
	return nil
}

func (m Migration) onPostgres(ctx context.Context, db *sql.DB) error {
	// A stricter level would miss the changes of a migration that this one waits for.
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	run := func(statement string, arguments ...any) error {
		_, err := tx.ExecContext(ctx, statement, arguments...)
		return err
	}
	if err := run(postgresSchema); err != nil {
		return err
	}
	if m.Grant != "" {
		if err := run("select fencing.grant_access($1)", m.Grant); err != nil {
			return err
		}
	}
	const protect = "select fencing.protect($1::text::regclass, mode => 'enforce', "
	if err := m.protect(protect+"domain => $2)", protect+"domain_column => $2)", run); err != nil {
		return err
	}
	return tx.Commit()
}

func (m Migration) onMySQL(ctx context.Context, db *sql.DB) error {
	statements := statementsOf(mysqlSchema)
	if m.Grant != "" {
		account, err := quotedAccount(m.Grant)
		if err != nil {
			return err
		}
		statements = append(statements, statementsOf(strings.ReplaceAll(mysqlGrants, "`ACCOUNT`", account))...)
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	// The session keeps the named lock, and after a failure also its table locks and its SQL mode.
	defer discard(conn)
	var locked sql.NullBool
	if err := conn.QueryRowContext(ctx, "select get_lock('fencing_migrate', 600)").Scan(&locked); err != nil {
		return err
	}
	if !locked.Bool {
		return errors.New("another session has held the lock fencing_migrate for 10 minutes: end it, and try again")
	}
	if err := execAll(ctx, conn, statements); err != nil {
		return err
	}
	// A procedure of MySQL cannot create triggers, so these return the statements.
	return m.protect("call fencing_protect_sql(?, ?)", "call fencing_protect_by_column_sql(?, ?)", func(query string, arguments ...any) error {
		triggers, err := queryAll(ctx, conn, query, arguments)
		if err != nil {
			return err
		}
		return execAll(ctx, conn, triggers)
	})
}

func statementsOf(file string) []string {
	parts := mysqlDelimiter.Split(file, -1)
	return parts[1 : len(parts)-1]
}

// quotedAccount adds no host to a name, because it may be a role.
func quotedAccount(account string) (string, error) {
	parts := []string{account}
	if at := strings.LastIndex(account, "@"); at >= 0 {
		parts = []string{account[:at], account[at+1:]}
	}
	for at, part := range parts {
		if !accountPart.MatchString(part) {
			return "", fmt.Errorf("Grant is %q, but must be USER or USER@HOST, each of 1 to 255 characters without "+
				"backslashes or control characters", account)
		}
		parts[at] = "`" + strings.ReplaceAll(part, "`", "``") + "`"
	}
	return strings.Join(parts, "@"), nil
}

func execAll(ctx context.Context, conn *sql.Conn, statements []string) error {
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%.100q: %w", statement, err)
		}
	}
	return nil
}

func queryAll(ctx context.Context, conn *sql.Conn, query string, arguments []any) (texts []string, err error) {
	rows, err := conn.QueryContext(ctx, query, arguments...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, rows.Err()
}
