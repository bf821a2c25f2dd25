package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// noOffset is the state of a consumer group that has committed nothing in a queue.
const noOffset = -1

type (
	committed int
	queried   int
)

// offsetModel is the offset of one consumer group in one queue. A commit below the stored offset succeeds and is ignored, as
// docs/reference/requests.md says of a member that has not pulled the queue. A query returns the stored offset.
var offsetModel = porcupine.Model{
	Init: func() any { return noOffset },
	Step: func(state, input, _ any) (bool, any) {
		if offset, isCommit := input.(committed); isCommit {
			return true, max(state.(int), int(offset))
		}
		return int(input.(queried)) == state.(int), state
	},
}

// offsetsOf returns the operations of each consumer offset. Refused commits are left out. So are commits with an unknown outcome
// whose offset no query returned: they can explain nothing, and Porcupine would try every subset of them.
func offsetsOf(h *history) (objects, error) {
	type value struct {
		name   string
		offset int
	}
	offsets := objects{}
	returned := map[value]bool{}
	for _, f := range []string{"query-offset", "commit-offset"} {
		for _, op := range h.operations {
			if op.f != f {
				continue
			}
			var asked struct {
				Group, Queue string
				Offset       int
				Force        any
			}
			told := struct{ Offset int }{noOffset}
			if err := op.decode(&asked, &told); err != nil {
				return nil, err
			}
			name := asked.Group + " in " + asked.Queue
			switch {
			case asked.Force != nil && asked.Force != false:
				return nil, fmt.Errorf("%v may move the offset back, which the model does not cover", op)
			case f == "query-offset":
				if op.outcome == succeeded {
					offsets.add(name, op, queried(told.Offset))
					returned[value{name, told.Offset}] = true
				}
			case op.outcome == succeeded, op.outcome == unknown && returned[value{name, asked.Offset}]:
				offsets.add(name, op, committed(asked.Offset))
			}
		}
	}
	return offsets, nil
}
