package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

var directory = flag.String("run-directory", "testdata", "a valid run with refused and unknown sends, whose history the tests doctor")

type object = map[string]any

// doctor changes a valid history. It adds operations after the recorded ones and before the final logs, so that each change is
// certainly an anomaly, and Porcupine has to rule out every order of the whole history.
type doctor struct {
	*history
	queue string
	// end is that of the queue before any change.
	end int
}

func newDoctor(t *testing.T) *doctor {
	h, err := readHistory(filepath.Join(*directory, historyFile))
	if err != nil {
		t.Fatal(err)
	}
	var pull struct{ Queue string }
	first := slices.IndexFunc(h.operations, func(op operation) bool { return op.f == "pull" })
	if first == -1 || h.operations[first].decode(&pull, nil) != nil {
		t.Fatal("the history has no pull")
	}
	d := &doctor{history: h, queue: pull.Queue}
	for _, log := range h.finalLogs[d.queue] {
		d.end = len(log)
	}
	return d
}

func (d *doctor) do(f, outcome string, input, output any) {
	d.lines += 2
	op := operation{f: f, outcome: outcome, call: d.lines - 1, ret: d.lines}
	op.input, _ = json.Marshal(input)
	op.output, _ = json.Marshal(output)
	if outcome == unknown {
		op.ret = never
	}
	d.operations = append(d.operations, op)
}

// The offsets of send, pull and maxOffset count from the recorded end of the queue.
func (d *doctor) send(id, outcome string, offset int) {
	d.do("send", outcome, []any{d.queue, id, nil}, []any{d.queue, id, d.end + offset})
}

func (d *doctor) pull(from, end int, strong bool, ids ...string) {
	entries := []any{}
	for i, id := range ids {
		entries = append(entries, []any{d.end + from + i, id})
	}
	d.do("pull", succeeded, object{"queue": d.queue, "from": d.end + from},
		object{"entries": entries, "highWatermark": d.end + end, "strong": strong})
}

func (d *doctor) maxOffset(end int) {
	d.do("max-offset", succeeded, object{"queue": d.queue}, object{"offset": d.end + end})
}

// store appends to the final log of every replica.
func (d *doctor) store(ids ...string) {
	for node, log := range d.finalLogs[d.queue] {
		for _, id := range ids {
			log = append(log, entry{len(log), id})
		}
		d.finalLogs[d.queue][node] = log
	}
}

// sendXY sends and stores two messages correctly.
func (d *doctor) sendXY() {
	d.send("x", succeeded, 0)
	d.send("y", succeeded, 1)
	d.store("x", "y")
}

func (d *doctor) changeOneReplica(change func(log []entry) []entry) {
	for node, log := range d.finalLogs[d.queue] {
		d.finalLogs[d.queue][node] = change(log)
		return
	}
}

func (d *doctor) commit(offset int, outcome string) {
	d.do("commit-offset", outcome, object{"group": "doctored", "queue": d.queue, "offset": offset}, nil)
}

func (d *doctor) query(offset any) {
	d.do("query-offset", succeeded, object{"group": "doctored", "queue": d.queue}, object{"offset": offset})
}

// expect checks that the named model finds each changed history illegal, and that the other models accept it.
func expect(t *testing.T, illegal string, changes map[string]func(d *doctor)) {
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			d := newDoctor(t)
			change(d)
			verdicts, err := check(d.history, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range verdicts {
				wanted := porcupine.Ok
				if v.name == illegal {
					wanted = porcupine.Illegal
				}
				if v.result != wanted {
					t.Errorf("%s: %s instead of %s: %s", v.name, v.result, wanted, v.detail)
				}
			}
		})
	}
}

func TestValidHistoriesPass(t *testing.T) {
	expect(t, "", map[string]func(d *doctor){
		"unchanged":                 func(d *doctor) {},
		"current reads":             func(d *doctor) { d.sendXY(); d.pull(0, 2, false, "x", "y"); d.pull(2, 2, true); d.maxOffset(2) },
		"messages with an old end":  func(d *doctor) { d.sendXY(); d.pull(0, 1, false, "x") },
		"a pull to be repeated":     func(d *doctor) { d.sendXY(); d.pull(0, 0, false) },
		"failed sends are absent":   func(d *doctor) { d.send("x", refused, 0); d.send("y", unknown, 0) },
		"an unknown send is late":   func(d *doctor) { d.send("x", unknown, 0); d.send("y", succeeded, 0); d.store("y", "x") },
		"a lower commit is ignored": func(d *doctor) { d.query(nil); d.commit(5, succeeded); d.commit(3, succeeded); d.query(5) },
		"an unknown commit is late": func(d *doctor) { d.commit(5, unknown); d.query(nil); d.query(5) },
	})
}

func TestDoctoredQueuesFail(t *testing.T) {
	expect(t, "queues", map[string]func(d *doctor){
		"lost":             func(d *doctor) { d.send("x", succeeded, 0) },
		"lost on one node": func(d *doctor) { d.changeOneReplica(func(log []entry) []entry { return log[:len(log)-1] }) },
		"changed on a node": func(d *doctor) {
			d.changeOneReplica(func(log []entry) []entry { log[len(log)/2].id = "x"; return log })
		},
		"read and then lost": func(d *doctor) { d.send("x", unknown, 0); d.pull(0, 1, false, "x") },
		"reordered sends":    func(d *doctor) { d.send("x", succeeded, 1); d.send("y", succeeded, 0); d.store("y", "x") },
		"reordered log":      func(d *doctor) { d.send("x", succeeded, 0); d.send("y", succeeded, 1); d.store("y", "x") },
		"reordered pull":     func(d *doctor) { d.sendXY(); d.pull(0, 2, false, "y", "x") },
		"duplicated offset":  func(d *doctor) { d.send("x", succeeded, 0); d.send("y", succeeded, 0); d.store("x", "y") },
		"stored twice":       func(d *doctor) { d.send("x", succeeded, 0); d.store("x", "x") },
		"unknown and twice":  func(d *doctor) { d.send("x", unknown, 0); d.store("x", "x") },
		"refused but stored": func(d *doctor) { d.send("x", refused, 0); d.store("x") },
		"never sent":         func(d *doctor) { d.store("x") },
		"read before sent":   func(d *doctor) { d.pull(0, 1, false, "x"); d.send("x", unknown, 0); d.store("x") },
		"stale empty pull":   func(d *doctor) { d.sendXY(); d.pull(1, 1, true) },
		"empty before end":   func(d *doctor) { d.sendXY(); d.pull(1, 2, true) },
		"stale last offset":  func(d *doctor) { d.sendXY(); d.maxOffset(1) },
		"end goes back":      func(d *doctor) { d.send("x", unknown, 0); d.store("x"); d.maxOffset(1); d.pull(0, 0, true) },
		"end in the future":  func(d *doctor) { d.sendXY(); d.pull(0, 3, false, "x") },
	})
}

func TestDoctoredOffsetsFail(t *testing.T) {
	expect(t, "consumer offsets", map[string]func(d *doctor){
		"lost":                func(d *doctor) { d.commit(5, succeeded); d.query(nil) },
		"stale":               func(d *doctor) { d.commit(3, succeeded); d.commit(5, succeeded); d.query(3) },
		"goes back":           func(d *doctor) { d.commit(5, succeeded); d.commit(3, succeeded); d.query(3) },
		"unknown and undone":  func(d *doctor) { d.commit(5, unknown); d.query(5); d.query(nil) },
		"refused but stored":  func(d *doctor) { d.commit(5, refused); d.query(5) },
		"never committed":     func(d *doctor) { d.query(0) },
		"read before written": func(d *doctor) { d.query(5); d.commit(5, unknown) },
	})
}

// A refusal counts only if a server gave it, and not if the connection failed before the send.
func TestTheHistoryHasFailedSendsAndEmptyPulls(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(*directory, historyFile))
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{`"type":"fail","f":"send".*"error":\["\d`, `"type":"info","f":"send"`, `"entries":\[\].*"strong":true`} {
		count := len(regexp.MustCompile(pattern).FindAll(text, -1))
		t.Logf("%d lines match %s", count, pattern)
		if count == 0 {
			t.Fail()
		}
	}
}

func TestOnlyAVerdictPasses(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", historyFile))
	if err != nil {
		t.Fatal(err)
	}
	valid := string(text)
	// To refute the query, Porcupine must try every subset of these concurrent commits.
	var calls, returns string
	for process := 10; process < 70; process++ {
		line := `{"process":%d,"type":"%s","f":"commit-offset","value":{"group":"g","queue":"b/T/0","offset":1}}` + "\n"
		calls += fmt.Sprintf(line, process, "invoke")
		returns += fmt.Sprintf(line, process, "ok")
	}
	for _, c := range []struct {
		history, printed string
		code             int
	}{
		{valid, "2 passed, 0 failed", 0},
		{strings.Replace(valid, `"offset":4}`, `"offset":3}`, 1), "no order explains the max-offset in line 17", 1},
		{calls + returns + valid, "FAILED consumer offsets: Porcupine reached no verdict", 1},
		{"", "0 passed, 2 failed", 1},
		{strings.ReplaceAll(valid, "final-log", "other"), "has no final log", 2},
		{strings.Replace(valid, `"offset":9`, `"offset":9,"force":true`, 1), "the model does not cover", 2},
		{valid[:len(valid)-9], "the history is incomplete", 2},
		{valid, "final logs of b/T/0: n1, n2\n", 0},
		{valid[:strings.LastIndex(valid, `{"index"`)], "final logs of b/T/0: n1\n", 0},
		{byteOrderMark + strings.ReplaceAll(valid, "\n", "\r\n"), "2 passed, 0 failed", 0},
		{"\xff\xfe{\x00", "is in UTF-16", 2},
	} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, historyFile), []byte(c.history), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if code := run([]string{"--timeout", "1s", folder}, &out); code != c.code || !strings.Contains(out.String(), c.printed) {
			t.Errorf("wanted code %d and %q, got code %d and:\n%s", c.code, c.printed, code, &out)
		}
	}
}

func TestArguments(t *testing.T) {
	folder, _ := filepath.Abs("testdata")
	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{filepath.Join(folder, historyFile)}, 0},
		{[]string{folder, "--timeout", "10m"}, 0},
		{[]string{"--timeout", "10", folder}, 2},
		{[]string{folder, folder}, 2},
		{nil, 2},
	} {
		var out strings.Builder
		if code := run(c.args, &out); code != c.code {
			t.Errorf("%v: wanted code %d, got code %d and:\n%s", c.args, c.code, code, &out)
		}
	}
}
