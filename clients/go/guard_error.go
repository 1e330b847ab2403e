package fencepost

// The codes of a [GuardError].
const (
	// CodeStale means that the fence has already accepted a higher token.
	CodeStale = "FT001"
	// CodeIssuer means that the fence belongs to another cluster.
	CodeIssuer = "FT003"
	// CodeIncarnation means that the token equals the fence, but is from another incarnation of the cluster.
	CodeIncarnation = "FT004"
	// CodeJump means that the token is too far above the fence.
	CodeJump = "FT005"
	// CodeMovedBack means that the store has lost a raise, as after a failover or a restore.
	CodeMovedBack = "MOVED_BACK"
	// CodeWorkTimeout means that the work exceeded its limit, and was rolled back.
	CodeWorkTimeout = "WORK_TIMEOUT"
	// CodeContention means that the work could not start in any attempt. A later call may succeed.
	CodeContention = "CONTENTION"
	// CodeNotMigrated means that the database lacks the fencing objects, or has outdated ones.
	CodeNotMigrated = "NOT_MIGRATED"
	// CodeNotGranted means that the account may not use the fencing objects.
	CodeNotGranted = "NOT_GRANTED"
	// CodeSharedLease means that the work tried to write under a shared lease.
	CodeSharedLease = "SHARED_LEASE"
	// CodeLeftTransaction means that the work ended its transaction, tried to, or ignored an error that aborted it.
	CodeLeftTransaction = "LEFT_TRANSACTION"
	// CodeRedisCommand means that a command of a list failed.
	CodeRedisCommand = "REDIS_COMMAND"
	// CodeUnsafeUse means that this call cannot be safe, for example inside another transaction.
	CodeUnsafeUse = "UNSAFE_USE"
	// CodeUnsafeSetup means that this driver, pool or server cannot be safe.
	CodeUnsafeSetup = "UNSAFE_SETUP"
)

// GuardError is what [errors.As] finds in every error that a guard of the packages sqlfence and redisfence raises itself.
// An invalid argument is no GuardError, and neither is an error of the work or of the driver.
type GuardError struct {
	// Code is a stable name, such as [CodeStale].
	Code string
	// Err has the message. It may match a more specific error of the guard's package, or that of the driver.
	Err error
}

func (e *GuardError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *GuardError) Unwrap() error { return e.Err }
