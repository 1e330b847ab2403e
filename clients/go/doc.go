// Package fencepost is the Go client of Fencepost, a replicated lease service with fencing tokens. It calls the
// nodes' HTTP/JSON API and needs only the standard library.
//
// [Client.WithLease] runs a function under a lease, and cancels the function's context if the lease is lost. That
// only avoids wasted work, because a process can be paused right after any check. Send the lease's token with every
// write, and let the resource reject stale tokens. Package [fencepost.invalid/fencepost/sqlfence] does so for SQL
// databases.
package fencepost
