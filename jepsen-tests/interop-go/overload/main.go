// The Go generator of the overload benchmark: each send is synchronous, in a goroutine of its own.
// bench/src/overload/generator.ts describes its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	rlog.SetLogLevel("fatal")
	client := must(rocketmq.NewProducer(
		producer.WithNameServer(strings.Split(os.Args[1], ";")),
		producer.WithGroupName("bench_overload"),
		producer.WithCompressMsgBodyOverHowmuch(math.MaxInt32),
	))
	must(client, client.Start())
	body := make([]byte, must(strconv.Atoi(os.Args[3])))
	var acknowledged, notStored, unknown atomic.Int64
	var firstError sync.Once
	send := func() {
		_, err := client.SendSync(context.Background(), primitive.NewMessage(os.Args[2], body))
		if err == nil {
			acknowledged.Add(1)
			return
		}
		firstError.Do(func() { fmt.Fprintln(os.Stderr, "  first error:", err) })
		if text := err.Error(); strings.HasPrefix(text, "CODE: ") && !strings.Contains(text, "[UNKNOWN_OUTCOME]") {
			notStored.Add(1)
		} else {
			unknown.Add(1)
		}
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for range must(strconv.Atoi(input.Text())) {
			go send()
		}
		fmt.Printf("{\"acknowledged\":%d,\"notStored\":%d,\"unknown\":%d}\n", acknowledged.Load(), notStored.Load(), unknown.Load())
	}
}
