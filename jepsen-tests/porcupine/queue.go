package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// queue is the state of the model: an immutable list of messages, the newest first. An empty queue has the end 0.
type queue struct {
	end     int
	id      string
	earlier *queue
}

// appended is a send that stored its message at this offset.
type appended entry

// read is a pull, a query of the last offset, or the final log of a replica.
type read struct {
	from    int
	entries []entry
	// end is the offset of the next message, as reported.
	end int
	// A read that is not current may report an earlier end, but never a later one.
	current bool
}

// queueModel is a list to which each send appends one message, and from which nothing is deleted.
var queueModel = porcupine.Model{
	Init: func() any { return &queue{} },
	Step: func(state, input, _ any) (bool, any) {
		q := state.(*queue)
		if send, isSend := input.(appended); isSend {
			return send.offset == q.end, &queue{q.end + 1, send.id, q}
		}
		return q.answers(input.(read)), q
	},
	Equal: func(one, other any) bool {
		for a, b := one.(*queue), other.(*queue); a != b; a, b = a.earlier, b.earlier {
			if a.end != b.end || a.id != b.id {
				return false
			}
		}
		return true
	},
}

func (q *queue) answers(r read) bool {
	if r.end > q.end || r.current && r.end != q.end {
		return false
	}
	if len(r.entries) == 0 {
		return !r.current || r.from >= q.end
	}
	last := r.from + len(r.entries)
	if r.from < 0 || last > r.end {
		return false
	}
	for ; q.end > r.from; q = q.earlier {
		if offset := q.end - 1; offset < last && r.entries[offset-r.from] != (entry{offset, q.id}) {
			return false
		}
	}
	return true
}

// queuesOf returns the operations of each queue that clients read by offset. Other queues also get messages without a recorded send.
func queuesOf(h *history) (objects, error) {
	queues := objects{}
	for _, op := range h.operations {
		if op.f != "pull" && op.f != "max-offset" {
			continue
		}
		var asked struct {
			Queue string
			From  int
		}
		// A read is current unless it says otherwise.
		told := struct {
			Entries               []entry
			HighWatermark, Offset int
			Strong                bool
		}{Strong: true}
		if err := op.decode(&asked, &told); err != nil {
			return nil, err
		}
		switch {
		case op.outcome != succeeded:
			queues.include(asked.Queue)
		case op.f == "pull":
			queues.add(asked.Queue, op, read{asked.From, told.Entries, told.HighWatermark, told.Strong})
		default:
			queues.add(asked.Queue, op, read{told.Offset, nil, told.Offset, told.Strong})
		}
	}
	stored, err := addFinalLogs(h, queues)
	if err != nil {
		return nil, err
	}
	return queues, addSends(h, queues, stored)
}

// message identifies a send.
type message struct{ queue, id string }

// addFinalLogs adds each replica's log as a read after all clients have ended. It returns the offsets of the stored messages.
func addFinalLogs(h *history, queues objects) (map[message]int, error) {
	stored := map[message]int{}
	for name := range queues {
		if len(h.finalLogs[name]) == 0 {
			return nil, fmt.Errorf("the history is incomplete: the queue %s has no final log", name)
		}
		for node, entries := range h.finalLogs[name] {
			queues[name] = append(queues[name], porcupine.Operation{
				Input: read{0, entries, len(entries), true},
				Call:  h.lines + 1, Return: h.lines + 2,
				Metadata: "the final log of " + node,
			})
			for _, e := range entries {
				stored[message{name, e.id}] = e.offset
			}
		}
	}
	return stored, nil
}

// addSends leaves out refused sends, so no order can explain a read of one. A send with an unknown outcome gets its offset from
// the final logs, and is left out if they lack it. Porcupine would otherwise try every subset of these sends.
func addSends(h *history, queues objects, stored map[message]int) error {
	for _, op := range h.operations {
		if op.f != "send" {
			continue
		}
		var m message
		offset := -1
		if err := op.decode(&[]any{&m.queue, &m.id}, &[]any{nil, nil, &offset}); err != nil {
			return err
		}
		if _, isRead := queues[m.queue]; !isRead {
			continue
		}
		if op.outcome == succeeded {
			queues.add(m.queue, op, appended{offset, m.id})
		} else if offset, isStored := stored[m]; isStored && op.outcome == unknown {
			queues.add(m.queue, op, appended{offset, m.id})
		}
	}
	return nil
}
