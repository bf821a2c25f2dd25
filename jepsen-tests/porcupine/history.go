package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
)

// The outcomes of an operation, named as in Jepsen.
const (
	succeeded = "ok"
	refused   = "fail"
	unknown   = "info"
)

const byteOrderMark = "\ufeff"

// An operation with an unknown outcome may take effect at any later time, so it returns after all others.
const never = math.MaxInt64

// operation is a call of a client with its completion. Its times are line numbers, because a history is written in real-time order.
type operation struct {
	f             string
	outcome       string
	input, output json.RawMessage
	call, ret     int64
}

// entry is a stored message, written as [offset, id].
type entry struct {
	offset int
	id     string
}

func (e *entry) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[]any{&e.offset, &e.id})
}

// history is what the clients of a run saw, and what the replicas had at its end.
type history struct {
	operations []operation
	// finalLogs has the messages by queue and node.
	finalLogs map[string]map[string][]entry
	lines     int64
}

// readHistory reads the format that packages/checker/README.md describes.
func readHistory(path string) (*history, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text := bufio.NewReader(file)
	switch start, _ := text.Peek(len(byteOrderMark)); {
	case string(start) == byteOrderMark:
		text.Discard(len(byteOrderMark))
	case bytes.HasPrefix(start, []byte{0xff, 0xfe}), bytes.HasPrefix(start, []byte{0xfe, 0xff}):
		return nil, fmt.Errorf("%s is in UTF-16: save it as UTF-8", path)
	}
	h := &history{finalLogs: map[string]map[string][]entry{}}
	pending := map[float64]int{}
	for decoder := json.NewDecoder(text); ; {
		var record struct {
			Process       any
			Type, F, Node string
			Value         json.RawMessage
		}
		err := decoder.Decode(&record)
		if err == io.EOF {
			return h, nil
		}
		h.lines++
		process, isClient := record.Process.(float64)
		at, isPending := pending[process]
		switch {
		case err == io.ErrUnexpectedEOF:
			err = errors.New("the history is incomplete: it ends within this line")
		case err != nil:
		case record.F == "final-log":
			err = h.addFinalLog(record.Node, record.Value)
		case !isClient:
		case record.Type == "invoke" && !isPending:
			pending[process] = len(h.operations)
			h.operations = append(h.operations, operation{f: record.F, outcome: unknown, input: record.Value, call: h.lines, ret: never})
		case isPending && (record.Type == succeeded || record.Type == refused):
			op := &h.operations[at]
			op.outcome, op.output, op.ret = record.Type, record.Value, h.lines
			delete(pending, process)
		case isPending && record.Type == unknown:
			delete(pending, process)
		default:
			err = fmt.Errorf("unexpected %q of process %v", record.Type, process)
		}
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", path, h.lines, err)
		}
	}
}

func (h *history) addFinalLog(node string, value json.RawMessage) error {
	var part struct {
		Queue   string
		Entries []entry
	}
	if err := json.Unmarshal(value, &part); err != nil {
		return err
	}
	if h.finalLogs[part.Queue] == nil {
		h.finalLogs[part.Queue] = map[string][]entry{}
	}
	h.finalLogs[part.Queue][node] = append(h.finalLogs[part.Queue][node], part.Entries...)
	return nil
}

// decode reads the value of a successful operation's completion into output, and that of its call into input.
func (op operation) decode(input, output any) error {
	err := json.Unmarshal(op.input, input)
	if err == nil && op.outcome == succeeded && output != nil {
		err = json.Unmarshal(op.output, output)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", op, err)
	}
	return nil
}

func (op operation) String() string {
	return fmt.Sprintf("the %s in line %d", op.f, op.call)
}
