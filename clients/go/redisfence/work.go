package redisfence

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

//go:embed fencing/redis.lua
var commandScript string

// maxParts limits one command, because Lua's unpack returns at most 8 000 values.
const maxParts = 7_000

var forbiddenCommands = []string{"FLUSHALL", "FLUSHDB", "SWAPDB"}

// Command is a name and its arguments, such as {"INCRBY", "{stock}:a", -1}. Each of its 1 to 7 000 parts is a string, a
// []byte or a number of a built-in type.
type Command []any

// work is a script that includes the check of the fence, with the caller's keys and arguments.
type work struct {
	source          string
	keys, arguments []string
	// isEmpty says that the script only raises the fence, which is safe while its hash slot moves.
	isEmpty bool
}

func guarded(lua string) string {
	parts := strings.Split(commandScript, "--[[work]]")
	// The caller's last line may be a comment.
	return parts[0] + lua + "\n" + parts[2]
}

func readOnly(source string) string {
	return strings.Replace(source, "#!lua", "#!lua flags=no-writes", 1)
}

func encodeCommands(commands []Command) (encoded []string, problems error) {
	for at, command := range commands {
		where := fmt.Sprintf("command %d of %d", at+1, len(commands))
		parts, err := encode(where, command)
		switch {
		case err != nil:
		case len(parts) == 0 || len(parts) > maxParts:
			err = fmt.Errorf("redisfence: %s has %d parts, but must have 1 to %d", where, len(parts), maxParts)
		case slices.Contains(forbiddenCommands, strings.ToUpper(parts[0])):
			err = fmt.Errorf("redisfence: %s (%s) would delete or move the fences", where, parts[0])
		}
		problems = errors.Join(problems, err)
		encoded = append(append(encoded, strconv.Itoa(len(parts))), parts...)
	}
	return encoded, problems
}

func encode(where string, values []any) ([]string, error) {
	encoded := make([]string, len(values))
	for at, value := range values {
		switch value := value.(type) {
		case string, []byte:
			encoded[at] = text(value)
		case int, int8, int16, int32, int64, uint, uint8, uint16, uint32, uint64:
			encoded[at] = fmt.Sprint(value)
		case float32:
			encoded[at] = strconv.FormatFloat(float64(value), 'f', -1, 32)
		case float64:
			encoded[at] = strconv.FormatFloat(value, 'f', -1, 64)
		default:
			return nil, fmt.Errorf("redisfence: value %d of %s is a %T, but must be a string, a []byte or a number", at+1, where, value)
		}
	}
	return encoded, nil
}
