// Asynchronous sends of the released Go client, whose process panics if one of them gets no response within 3 s.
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
	rlog.SetLogLevel("error")
	client := must(rocketmq.NewProducer(
		producer.WithNameServer(strings.Split(os.Args[1], ";")),
		producer.WithGroupName("released_client"),
		producer.WithCompressMsgBodyOverHowmuch(math.MaxInt32),
	))
	must(client, client.Start())
	body := make([]byte, must(strconv.Atoi(os.Args[3])))
	var acknowledged, notStored, unknown, timedOut atomic.Int64
	var firstError sync.Once
	ended := func(_ context.Context, _ *primitive.SendResult, err error) {
		if err == nil {
			acknowledged.Add(1)
			return
		}
		firstError.Do(func() { fmt.Fprintln(os.Stderr, "  first error:", err) })
		text := err.Error()
		isResponse := strings.HasPrefix(text, "CODE: ")
		if !isResponse {
			timedOut.Add(1)
		}
		if isResponse && !strings.Contains(text, "[UNKNOWN_OUTCOME]") {
			notStored.Add(1)
		} else {
			unknown.Add(1)
		}
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for range must(strconv.Atoi(input.Text())) {
			if err := client.SendAsync(context.Background(), ended, primitive.NewMessage(os.Args[2], body)); err != nil {
				ended(context.Background(), nil, err)
			}
		}
		fmt.Printf("{\"acknowledged\":%d,\"notStored\":%d,\"unknown\":%d,\"timedOut\":%d}\n",
			acknowledged.Load(), notStored.Load(), unknown.Load(), timedOut.Load())
	}
}
