package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
)

const racingStatements = 20

type action struct {
	Do, Table, Access, Text, When string
	Variant                       int
}

type account struct{ ID, Balance int }

// work runs the actions of one call.
type work struct {
	guard *sqlfence.GuardOf[*gorm.DB]
	lease fencepost.LeaseInfo
	id    int
	// timeout limits each statement, unless it is 0.
	timeout time.Duration
	// returned is closed after the call.
	returned chan struct{}
	branches sync.WaitGroup
	result   result
}

func (w *work) run(ctx context.Context, tx *gorm.DB, actions []action) error {
	w.result = result{Seen: []int{}}
	for _, each := range actions {
		if err := w.perform(ctx, tx, each); err != nil {
			return err
		}
	}
	w.result.HasFinished = true
	return nil
}

func (w *work) perform(ctx context.Context, tx *gorm.DB, a action) error {
	if w.timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, w.timeout)
		defer cancel()
		tx = tx.WithContext(limited)
	}
	switch a.Do {
	case "read", "add":
		return w.use(tx, a)
	case "sql":
		return tx.Exec(a.Text).Error
	case "nested":
		_ = w.guard.Fenced(ctx, w.lease, func(_ context.Context, inner *gorm.DB) error { return inner.Exec(a.Text).Error })
		return nil
	case "branch":
		// The work's own context would stop the branch without the guard's help.
		kept := tx.WithContext(context.Background())
		w.branches.Go(func() { w.branch(kept, a) })
		return nil
	}
	return errors.New("the work failed")
}

func (w *work) branch(tx *gorm.DB, a action) {
	if a.When == "late" {
		<-w.returned
		tx.Exec(a.Text)
		return
	}
	for range racingStatements {
		if tx.Exec(a.Text).Error != nil {
			return
		}
	}
}

func (w *work) use(tx *gorm.DB, a action) error {
	row := account{ID: w.id}
	query := tx.Table(a.Table)
	switch a.Access {
	case "locked":
		query = query.Clauses(clause.Locking{Strength: clause.LockingStrengthUpdate})
	case "query":
		query = query.Session(&gorm.Session{PrepareStmt: true})
	}
	if err := query.Take(&row).Error; err != nil {
		return err
	}
	w.result.Seen = append(w.result.Seen, row.Balance)
	if a.Do == "read" {
		return nil
	}
	row.Balance++
	switch a.Variant % 3 {
	case 0:
		return tx.Table(a.Table).Save(&row).Error
	case 1:
		return tx.Table(a.Table).Model(&row).Update("balance", row.Balance).Error
	}
	return tx.Transaction(func(savepoint *gorm.DB) error { return savepoint.Table(a.Table).Updates(&row).Error })
}
