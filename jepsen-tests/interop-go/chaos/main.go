// Executes the calls that it reads from the standard input, one per line with fields separated by tabs, and prints results as JSON,
// one per line. What a listener returns is decided by the other side: this program prints a question and waits for the answer.
//
//	send CALL TOPIC BODY BROKER|"" QUEUE_ID DELAY_MS OBJECT|""
//	                                                     {"call", "attempts"} with "status" and "offset", or "error"
//	transaction CALL TOPIC BODY                          the same; questions of type "execute" and "check"
//	join CALL MEMBER GROUP TOPIC ORDERLY                 {"call"}; questions of type "deliver"
//	leave CALL MEMBER                                    {"call"}
//	answer QUESTION VALUE
//
// Arguments: name server addresses, interval of offset commits, which this client does not let one choose, and time until a suspended
// queue continues, in milliseconds. Ends with the input.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

const lineMax = 1 << 20

type program struct {
	namesrv      []string
	suspend      time.Duration
	selected     rocketmq.Producer
	placed       rocketmq.Producer
	transactions rocketmq.TransactionProducer
	members      sync.Map
	objects      sync.Map
	attempts     sync.Map
	lock         sync.Mutex
	questions    map[int]chan string
	asked        int
	output       *json.Encoder
}

// The client selects a queue once for each attempt.
type countingSelector struct {
	producer.QueueSelector
	attempts *sync.Map
}

func (s countingSelector) Select(message *primitive.Message, queues []*primitive.MessageQueue, last string) *primitive.MessageQueue {
	before, _ := s.attempts.LoadOrStore(string(message.Body), 0)
	s.attempts.Store(string(message.Body), before.(int)+1)
	return s.QueueSelector.Select(message, queues, last)
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: chaos NAMESRV PERSIST_MS SUSPEND_MS")
		os.Exit(2)
	}
	rlog.SetLogLevel("fatal")
	suspendMs, err := strconv.Atoi(os.Args[3])
	p := &program{
		namesrv:   strings.Split(os.Args[1], ";"),
		suspend:   time.Duration(suspendMs) * time.Millisecond,
		questions: map[int]chan string{},
		output:    json.NewEncoder(os.Stdout),
	}
	if err == nil {
		err = p.start()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	input := bufio.NewScanner(os.Stdin)
	input.Buffer(nil, lineMax)
	for input.Scan() {
		fields := strings.Split(input.Text(), "\t")
		if fields[0] == "answer" {
			p.answer(fields[1], fields[2])
		} else {
			go p.call(fields)
		}
	}
}

// Starts the producers. One of them lets the client select queues.
func (p *program) start() (err error) {
	options := func(group string, selector producer.QueueSelector) []producer.Option {
		counting := producer.WithQueueSelector(countingSelector{selector, &p.attempts})
		return []producer.Option{counting, producer.WithNameServer(p.namesrv), producer.WithGroupName(group), producer.WithInstanceName(group)}
	}
	if p.selected, err = rocketmq.NewProducer(options("chaos_producers", producer.NewRoundRobinQueueSelector())...); err != nil {
		return err
	}
	placed := options("chaos_placing_producers", producer.NewManualQueueSelector())
	if p.placed, err = rocketmq.NewProducer(placed...); err != nil {
		return err
	}
	if p.transactions, err = rocketmq.NewTransactionProducer(p, options("chaos_transaction_producers", producer.NewRoundRobinQueueSelector())...); err != nil {
		return err
	}
	for _, one := range []interface{ Start() error }{p.selected, p.placed, p.transactions} {
		if err = one.Start(); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) call(fields []string) {
	number, _ := strconv.Atoi(fields[1])
	result := map[string]any{"call": number}
	var err error
	switch fields[0] {
	case "send":
		var stored *primitive.SendResult
		if stored, err = p.send(fields); err == nil {
			describe(result, stored)
		}
	case "transaction":
		var stored *primitive.TransactionSendResult
		message := primitive.NewMessage(fields[2], []byte(fields[3]))
		if stored, err = p.transactions.SendMessageInTransaction(context.Background(), message); err == nil {
			describe(result, stored.SendResult)
		}
	case "join":
		err = p.join(fields[2], fields[3], fields[4], fields[5] == "true")
	case "leave":
		if member, known := p.members.LoadAndDelete(fields[2]); known {
			err = member.(rocketmq.PushConsumer).Shutdown()
		}
	default:
		err = fmt.Errorf("there is no call %s", fields[0])
	}
	if err != nil {
		result["error"] = err.Error()
	}
	if fields[0] == "send" || fields[0] == "transaction" {
		if attempts, known := p.attempts.LoadAndDelete(fields[3]); known {
			result["attempts"] = attempts
		}
	}
	p.print(result)
}

func (p *program) send(fields []string) (*primitive.SendResult, error) {
	message := primitive.NewMessage(fields[2], []byte(fields[3]))
	if fields[7] != "" {
		object, _ := p.objects.LoadOrStore(fields[7], message)
		message = object.(*primitive.Message)
		message.Body = []byte(fields[3])
	}
	if fields[6] != "0" {
		message.WithProperty("TIMER_DELAY_MS", fields[6])
	}
	if fields[4] == "" {
		return p.selected.SendSync(context.Background(), message)
	}
	queueID, err := strconv.Atoi(fields[5])
	if err != nil {
		return nil, err
	}
	message.Queue = &primitive.MessageQueue{Topic: fields[2], BrokerName: fields[4], QueueId: queueID}
	return p.placed.SendSync(context.Background(), message)
}

func (p *program) join(member, group, topic string, orderly bool) error {
	client, err := rocketmq.NewPushConsumer(
		consumer.WithNameServer(p.namesrv),
		consumer.WithGroupName(group),
		consumer.WithInstance(member),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset),
		consumer.WithConsumerOrder(orderly),
		consumer.WithConsumeMessageBatchMaxSize(1),
		consumer.WithSuspendCurrentQueueTimeMillis(p.suspend),
	)
	if err != nil {
		return err
	}
	again := consumer.ConsumeRetryLater
	if orderly {
		again = consumer.SuspendCurrentQueueAMoment
	}
	err = client.Subscribe(topic, consumer.MessageSelector{},
		func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			if p.consumed(member, messages[0]) {
				return consumer.ConsumeSuccess, nil
			}
			return again, nil
		})
	if err == nil {
		err = client.Start()
	}
	p.members.Store(member, client)
	return err
}

func (p *program) consumed(member string, message *primitive.MessageExt) bool {
	return p.ask(map[string]any{
		"type":       "deliver",
		"member":     member,
		"brokerName": message.Queue.BrokerName,
		"topic":      message.Queue.Topic,
		"queueId":    message.Queue.QueueId,
		"offset":     message.QueueOffset,
		"times":      message.ReconsumeTimes,
		"body":       string(message.Body),
	}) == "true"
}

func (p *program) ExecuteLocalTransaction(message *primitive.Message) primitive.LocalTransactionState {
	return p.decide("execute", message)
}

func (p *program) CheckLocalTransaction(message *primitive.MessageExt) primitive.LocalTransactionState {
	return p.decide("check", &message.Message)
}

func (p *program) decide(kind string, message *primitive.Message) primitive.LocalTransactionState {
	switch p.ask(map[string]any{"type": kind, "body": string(message.Body)}) {
	case "COMMIT_MESSAGE":
		return primitive.CommitMessageState
	case "ROLLBACK_MESSAGE":
		return primitive.RollbackMessageState
	default:
		return primitive.UnkonwnState
	}
}

func (p *program) ask(question map[string]any) string {
	answer := make(chan string, 1)
	p.lock.Lock()
	p.asked++
	question["question"] = p.asked
	p.questions[p.asked] = answer
	p.lock.Unlock()
	p.print(question)
	return <-answer
}

func (p *program) answer(question, value string) {
	number, _ := strconv.Atoi(question)
	p.lock.Lock()
	defer p.lock.Unlock()
	p.questions[number] <- value
	delete(p.questions, number)
}

var statuses = map[primitive.SendStatus]string{
	primitive.SendOK:                "SEND_OK",
	primitive.SendFlushDiskTimeout:  "FLUSH_DISK_TIMEOUT",
	primitive.SendFlushSlaveTimeout: "FLUSH_SLAVE_TIMEOUT",
	primitive.SendSlaveNotAvailable: "SLAVE_NOT_AVAILABLE",
}

func describe(result map[string]any, stored *primitive.SendResult) {
	if status, known := statuses[stored.Status]; known {
		result["status"] = status
		result["offset"] = stored.QueueOffset
	} else {
		result["error"] = fmt.Sprintf("status %d", stored.Status)
	}
}

func (p *program) print(line map[string]any) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if err := p.output.Encode(line); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
