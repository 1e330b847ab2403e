// Package payments has what the producer and the worker agree on.
package payments

import (
	"cmp"
	"os"

	"github.com/hibiken/asynq"
)

// TaskType names the task whose payload is a [Payment] in JSON.
const TaskType = "pay"

// A Payment gets its ID from the producer, so it keeps that ID even if it is enqueued twice.
type Payment struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Amount  int    `json:"amount"`
}

// Redis returns the server that REDIS_URL names.
func Redis() (asynq.RedisConnOpt, error) {
	return asynq.ParseRedisURI(cmp.Or(os.Getenv("REDIS_URL"), "redis://127.0.0.1:6379"))
}
