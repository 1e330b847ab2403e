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
// On PostgreSQL, a failure changes nothing. MySQL and MariaDB keep the completed steps, so repeat a failed call.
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
		return m.onPostgres(ctx, db, tables)
	}
	return m.onMySQL(ctx, db, tables)
}

// protections returns the tables in the order of their names, or all problems of the options.
func (m Migration) protections() (tables []protection, problems error) {
	names := slices.Concat(keysOf(m.Protect), keysOf(m.ProtectColumn), keysOf(m.OnlyColumns), keysOf(m.OnlyOperations))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		table := protection{name, m.Protect[name], m.ProtectColumn[name], m.OnlyColumns[name], m.OnlyOperations[name]}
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
	if tables != nil {
		// Strings cannot fail to encode.
		text, _ := json.Marshal(tables)
		if err := run("select fencing.protect_all($1)", string(text)); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func (m Migration) onMySQL(ctx context.Context, db *sql.DB, tables []protection) error {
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
	for _, table := range tables {
		if err := table.onMySQL(ctx, conn); err != nil {
			return fmt.Errorf("protecting %q: %w", table.Table, err)
		}
	}
	return nil
}

func (p protection) onMySQL(ctx context.Context, conn *sql.Conn) error {
	// A procedure of MySQL cannot create triggers, so these return the statements.
	query, by := "call fencing_protect_sql(?, ?)", p.Domain
	if p.DomainColumn != "" {
		query, by = "call fencing_protect_by_column_sql(?, ?)", p.DomainColumn
	}
	triggers, err := queryAll(ctx, conn, query, []any{p.Table, by})
	if err != nil {
		return err
	}
	return execAll(ctx, conn, triggers)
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
