// Enqueue enqueues the payments on standard input, which has one JSON object on each line.
package main

import (
	"bufio"
	"log"
	"os"

	"fencepost.invalid/payments"
	"github.com/hibiken/asynq"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	redis, err := payments.Redis()
	if err != nil {
		return err
	}
	queue := asynq.NewClient(redis)
	defer queue.Close()

	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if _, err := queue.Enqueue(asynq.NewTask(payments.TaskType, lines.Bytes())); err != nil {
			return err
		}
	}
	return lines.Err()
}
