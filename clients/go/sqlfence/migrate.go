package sqlfence

import (
	"context"
	"database/sql"
	_ "embed"
	"encoding/json"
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
	//go:embed fencing/mysql-installed.sql
	mysqlInstalled string

	mysqlDelimiter = regexp.MustCompile(`(?m)^(delimiter )?//\r?\n`)
	accountPart    = regexp.MustCompile(`^[^\p{Cc}\\]{1,255}$`)
)

const migrationAttempts = 4

// Migration says what [Migrate] does besides the schema. A protected table rejects every write outside a transaction
// that is fenced for its domain.
type Migration struct {
	// Grant is an existing role that may then use the fences, but not lower them. On MySQL it is USER or USER@HOST.
	Grant string
	// Protect maps each table to the domain of all its rows.
	Protect map[string]string
	// ProtectColumn maps each table to the column that holds the domain of each row.
	ProtectColumn map[string]string
	// OnlyColumns narrows the protected updates of a table to those that change one of these columns, or its domain.
	OnlyColumns map[string][]string
	// OnlyOperations narrows the protection of a table to some of "insert", "update" and "delete".
	OnlyOperations map[string][]string
}

// protection is one item of the argument of fencing.protect_all. A nil list stands for all.
type protection struct {
	Table        string   `json:"table"`
	Domain       string   `json:"domain,omitempty"`
	DomainColumn string   `json:"domain_column,omitempty"`
	Columns      []string `json:"columns"`
	Operations   []string `json:"operations"`
}

// Migrate creates or upgrades the fencing objects on PostgreSQL, MySQL or MariaDB. Connect db as the owner of the tables,
// not as the application. Migrate may be repeated, and concurrent calls take turns.
//
// On PostgreSQL, the schema, the grant and the protections change together or not at all. Tables with the triggers of an
// earlier release are then upgraded one at a time. MySQL and MariaDB keep every completed step. Repeat a failed call.
func Migrate(ctx context.Context, db *sql.DB, migration Migration) error {
	if err := migration.apply(ctx, db); err != nil {
		return fmt.Errorf("sqlfence: the migration failed: %w", err)
	}
	return nil
}

func (m Migration) apply(ctx context.Context, db *sql.DB) error {
	tables, err := m.protections()
	if err != nil {
		return err
	}
	var version string
	if err := db.QueryRowContext(ctx, "select version()").Scan(&version); err != nil {
		return err
	}
	if strings.Contains(version, "PostgreSQL") {
		if err := m.onPostgres(ctx, db, tables); err != nil {
			return err
		}
		return upgradePostgresTables(ctx, db)
	}
	return m.onMySQL(ctx, db, tables)
}

// protections returns the tables in the order of their names, or all problems of the options.
func (m Migration) protections() (tables []protection, problems error) {
	names := slices.Concat(keysOf(m.Protect), keysOf(m.ProtectColumn), keysOf(m.OnlyColumns), keysOf(m.OnlyOperations))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		table := protection{
			Table:        name,
			Domain:       m.Protect[name],
			DomainColumn: m.ProtectColumn[name],
			Columns:      m.OnlyColumns[name],
			Operations:   m.OnlyOperations[name],
		}
		switch {
		case table.Domain != "" && table.DomainColumn != "":
			problems = errors.Join(problems, fmt.Errorf("the table %q is in both Protect and ProtectColumn: remove one", name))
		case table.Domain == "" && table.DomainColumn == "":
			problems = errors.Join(problems, fmt.Errorf("the table %q needs a domain in Protect or a column in ProtectColumn", name))
		}
		tables = append(tables, table)
	}
	return tables, problems
}

func keysOf[V any](tables map[string]V) []string { return slices.Collect(maps.Keys(tables)) }

func (m Migration) onPostgres(ctx context.Context, db *sql.DB, tables []protection) error {
	tx, err := beginMigration(ctx, db)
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
	if tables != nil {
		// Strings cannot fail to encode.
		text, _ := json.Marshal(tables)
		if err := run("select fencing.protect_all($1)", string(text)); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// beginMigration avoids a stricter level, which would miss the changes of a migration that this one waits for.
func beginMigration(ctx context.Context, db *sql.DB) (*sql.Tx, error) {
	return db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
}

// upgradePostgresTables commits after each table, so that it never holds the locks of two.
func upgradePostgresTables(ctx context.Context, db *sql.DB) error {
	statements, err := queryAll(ctx, db, "select fencing.upgrade_sql()")
	if err != nil {
		return err
	}
	for _, statement := range statements {
		tx, err := beginMigration(ctx, db)
		if err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, statement); err != nil {
			_ = tx.Rollback()
			return err
		}
		if err := tx.Commit(); err != nil {
			return err
		}
	}
	return nil
}

func (m Migration) onMySQL(ctx context.Context, db *sql.DB, tables []protection) error {
	var statements []string
	if m.Grant != "" {
		account, err := quotedAccount(m.Grant)
		if err != nil {
			return err
		}
		statements = statementsOf(strings.ReplaceAll(mysqlGrants, "`ACCOUNT`", account))
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	// The session keeps the named lock, and after a failure also its settings.
	defer discard(conn)
	var locked sql.NullBool
	if err := conn.QueryRowContext(ctx, "select get_lock('fencing_migrate', 600)").Scan(&locked); err != nil {
		return err
	}
	if !locked.Bool {
		return errors.New("another session has held the lock fencing_migrate for 10 minutes: end it, and try again")
	}
	for _, query := range statementsOf(mysqlInstalled) {
		rows, err := queryAll(ctx, conn, query)
		if err != nil {
			return err
		}
		if rows == nil {
			statements = append(statementsOf(mysqlSchema), statements...)
			break
		}
	}
	if err := execAll(ctx, conn, statements); err != nil {
		return err
	}
	if tables != nil {
		// Strings cannot fail to encode.
		text, _ := json.Marshal(tables)
		if err := changeTriggers(ctx, conn, "call fencing_protect_all_sql(?)", string(text)); err != nil {
			return err
		}
	}
	err = changeTriggers(ctx, conn, "call fencing_upgrade_tables_sql()")
	if err != nil && (mysql{}).isContention(err) {
		// These tables stay protected, and the caller has not asked to change them. The doctor names them.
		return nil
	}
	return err
}

// changeTriggers runs the statements that a procedure returns, because a procedure of MySQL cannot create triggers.
func changeTriggers(ctx context.Context, conn *sql.Conn, call string, arguments ...any) error {
	triggers, err := queryAll(ctx, conn, call, arguments...)
	if err != nil {
		return err
	}
	if err := execAll(ctx, conn, triggers); err != nil {
		if cleanup := execAll(ctx, conn, []string{"unlock tables", "drop view if exists fencing_locked"}); cleanup != nil {
			return errors.Join(err, cleanup)
		}
		return err
	}
	return nil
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
		if err := execWithRetries(ctx, conn, statement); err != nil {
			return fmt.Errorf("%.100q: %w", statement, err)
		}
	}
	return nil
}

// execWithRetries runs a statement that waits only a second for its locks. The pauses let the sessions behind it catch up.
func execWithRetries(ctx context.Context, conn *sql.Conn, statement string) error {
	for attempt := 1; ; attempt++ {
		_, err := conn.ExecContext(ctx, statement)
		if err == nil || !(mysql{}).isContention(err) {
			return err
		}
		if attempt == migrationAttempts {
			return fmt.Errorf("%w: find the open transaction in information_schema.innodb_trx, and try again when it has ended", err)
		}
		if _, err := conn.ExecContext(ctx, "do sleep(0.5)"); err != nil {
			return err
		}
	}
}

// rowSource is a *sql.DB or a *sql.Conn.
type rowSource interface {
	QueryContext(ctx context.Context, query string, arguments ...any) (*sql.Rows, error)
}

func queryAll(ctx context.Context, source rowSource, query string, arguments ...any) (texts []string, err error) {
	rows, err := source.QueryContext(ctx, query, arguments...)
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
