package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// objects has the operations of each queue or consumer offset, by its name. Linearizability can be checked for each alone.
type objects map[string][]porcupine.Operation

func (o objects) include(name string) {
	if o[name] == nil {
		o[name] = []porcupine.Operation{}
	}
}

func (o objects) add(name string, op operation, input any) {
	o[name] = append(o[name], porcupine.Operation{Input: input, Call: op.call, Return: op.ret, Metadata: op})
}

// verdict is the result for all objects of one model. Only porcupine.Ok passes.
type verdict struct {
	name   string
	result porcupine.CheckResult
	detail string
}

// check gives Porcupine the time limit for each object.
func check(h *history, limit time.Duration) ([]verdict, error) {
	queues, err := queuesOf(h)
	if err != nil {
		return nil, err
	}
	offsets, err := offsetsOf(h)
	if err != nil {
		return nil, err
	}
	return []verdict{judge("queues", queueModel, queues, limit), judge("consumer offsets", offsetModel, offsets, limit)}, nil
}

func judge(kind string, model porcupine.Model, all objects, limit time.Duration) verdict {
	var names []string
	count := 0
	for name, operations := range all {
		names = append(names, name)
		count += len(operations)
	}
	if count == 0 {
		return verdict{kind, porcupine.Unknown, "the history has no operations for this model"}
	}
	slices.Sort(names)
	for _, name := range names {
		switch result, info := porcupine.CheckOperationsVerbose(model, all[name], limit); result {
		case porcupine.Ok:
		case porcupine.Illegal:
			return verdict{kind, result, fmt.Sprintf("%s is not linearizable; no order explains %v", name, unexplained(all[name], info))}
		default:
			return verdict{kind, result, fmt.Sprintf("Porcupine reached no verdict on %s within %v", name, limit)}
		}
	}
	return verdict{kind, porcupine.Ok, fmt.Sprintf("%d operations on %d %s are linearizable", count, len(all), kind)}
}

// unexplained names the first operation to return among those that are missing from the longest order that Porcupine found.
func unexplained(operations []porcupine.Operation, info porcupine.LinearizationInfo) any {
	var longest []int
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	placed := map[int]bool{}
	for _, i := range longest {
		placed[i] = true
	}
	var first *porcupine.Operation
	for i := range operations {
		if !placed[i] && (first == nil || operations[i].Return < first.Return) {
			first = &operations[i]
		}
	}
	return first.Metadata
}
