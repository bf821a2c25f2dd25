// Command porcupine gives the history of a chaos run to Porcupine, a linearizability checker that shares no code with
// packages/checker. docs/internals/chaos.md says what the models cover.
package main

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

const historyFile = "history.ndjson"

func main() {
	os.Exit(run(os.Args[1:], os.Stdout))
}

// run returns the exit code: 0 only if Porcupine has found an order for every object.
func run(args []string, out io.Writer) int {
	flags := flag.NewFlagSet("porcupine", flag.ContinueOnError)
	flags.SetOutput(out)
	limit := flags.Duration("timeout", time.Minute, "for each queue and consumer offset, with a unit, as in 90s or 10m; without a verdict by then, the check fails")
	flags.Usage = func() {
		fmt.Fprintln(out, "npm run chaos:porcupine -- [--timeout 1m] DIRECTORY_OR_HISTORY")
		flags.PrintDefaults()
	}
	err := flags.Parse(args)
	path := flags.Arg(0)
	if err == nil && path != "" {
		// Parse stops at the first word that is not an option.
		err = flags.Parse(flags.Args()[1:])
	}
	if err == flag.ErrHelp {
		return 0
	} else if err != nil {
		return 2
	}
	if path == "" || flags.NArg() != 0 || *limit <= 0 {
		flags.Usage()
		return 2
	}
	if !filepath.IsAbs(path) {
		// This program runs in its own folder, and npm tells it the user's.
		path = filepath.Join(os.Getenv("INIT_CWD"), path)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, historyFile)
	}
	h, err := readHistory(path)
	var verdicts []verdict
	if err == nil {
		verdicts, err = check(h, *limit)
	}
	if err != nil {
		fmt.Fprintln(out, "error:", err)
		return 2
	}
	// A history whose last lines are missing can be valid too, so say what was checked.
	for _, name := range slices.Sorted(maps.Keys(h.finalLogs)) {
		fmt.Fprintf(out, "final logs of %s: %s\n", name, strings.Join(slices.Sorted(maps.Keys(h.finalLogs[name])), ", "))
	}
	failed := 0
	for _, v := range verdicts {
		word := "ok"
		if v.result != porcupine.Ok {
			word = "FAILED"
			failed++
		}
		fmt.Fprintf(out, "%s %s: %s\n", word, v.name, v.detail)
	}
	fmt.Fprintf(out, "%d passed, %d failed\n", len(verdicts)-failed, failed)
	return min(failed, 1)
}
