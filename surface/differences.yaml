# The tests of earlier releases that fail with this tree, by commit. `npm run test:release` fails for any other, and for an entry that no
# longer differs. `fails` is a part of the line that reports the failure. `reason` names the wrong result that was corrected, or the
# private module on which the test depends. `runs` limits an entry to `packages` or `servers`. Without `test`, it covers
# the whole file.
383c0dd2:
  - &lock
    file: client/option-ranges
    test: a lock may not be relied on for longer than brokers keep it
    fails: t.throws()
    reason: The consumer refused an option with which it ran before. It now warns, and relies on the lock for 59 s.
  - file: cli/commands/members
    reason: >-
      Two commands could change the members at once. The command now asks for a lock first, which the test's fake node takes for a change
      of members, and crashes.
  - file: cli/commands/messages
    test: a dead letter is resent once, to its group only
    fails: '- 0 + 1'
    reason: dlq list failed for a healthy consumer group without dead letters. It now exits with 0.
  - file: cli/commands/topics-and-groups
    test: a broker that is given as name server is recognised
    fails: is a node, not a name server
    reason: The error called a node a broker, which elsewhere means a broker group. Only that word has changed.
  - file: console/messages
    test: a message is found by its key or either id, shown and explained
    fails: "- 'ok' + 'not-found'"
    reason: A stored message was not found by its msgId unless the request named its topic.
  - &scan
    file: console/messages
    test: a scan finds each message that meets an SQL92 condition once, and says how far it got
    fails: t.deepEqual()
    reason: The test lowers a limit in a private module, which today's console does not read.
  - file: console/api
    test: a change tells its effect first, and a dry run changes nothing
    fails: there is no topic never
    reason: A warning called nodes brokers. Only that word has changed.
  - file: console/api
    test: bad requests get problem details
    fails: 'valid here: topic, queues, priorityLevels'
    reason: The error lists the valid fields, of which there are now more.
  - &tasks
    file: console/api
    test: a console that does not run the nodes tells how to start a new one
    fails: join
    reason: The test replaces the console's tasks through a private option that no longer exists.
  - { <<: *tasks, test: a change of members is refused while another one runs, fails: timed out }
  - { <<: *tasks, test: 'Error: POST /members', fails: there is no node }
  - {
      <<: *tasks,
      test: packages/console/dist/test/api.test.js exited with a non-zero exit code,
      fails: ': 1',
    }
  - &backup
    file: jepsen-tests/group-threads
    runs: [servers]
    test: users, the audit log, orders and backups span the threads of secured nodes
    fails: record the nodes
    reason: The release's command cannot read a log that begins at a later cluster version. The backup host is upgraded first.
  - &heap
    file: jepsen-tests/group-threads
    test: the metrics of a node have the same samples with and without threads
    fails: t.deepEqual()
    reason: The test lists all metrics that have the label thread. Those of the heap are new, and the others are unchanged.
  - &lookup
    file: client/producer/producer
    test: the first sends of a new topic query the name server once
    fails: before and after its creation
    reason: After a name server's restart, a send could create an existing topic again. The producer now looks once more before it creates one.
  - &plural
    file: cli/commands/up
    test: up restarts a name server that was killed, and leaves no server behind when it is killed itself
    fails: 1 broker groups
    reason: The first line of up said "1 broker groups".
  - &mode { <<: *plural, test: up follows the mode that a cluster was changed to, fails: '1 broker group,' }

a34c7ca3:
  - { <<: *lock, file: client/option-ranges.io }
  - &clock
    file: client/consumer/push-consumer.io
    test: pulls grow for fast handlers, within the limits that the application has set
    fails: t.is()
    reason: The test sets its clock through a private module, which today's client does not read.
  - { <<: *scan, file: console/messages.slow }
  - { <<: *backup, file: jepsen-tests/features/group-threads.slow }
  - { <<: *heap, file: jepsen-tests/features/group-threads.slow }
  - file: jepsen-tests/features/key-placement.slow
    test: after a restart of the name server a producer keeps what it knows, and a new one does not guess
    fails: t.deepEqual()
    reason: While one broker group was down, a new producer failed with the keys of the running groups too. They now reach their queues.
  - file: client/leases/emit.io
    test: a refused output fails the attempt, and the rest of the run goes back
    fails: Test timeout exceeded
    reason: An output whose topic lay elsewhere or was missing made a dead letter of its healthy input. It now goes ahead, or costs no attempt for a minute.
  - &spread
    file: client/leases/emit.io
    test: a keyed output for a spread topic fails the attempt
    fails: acknowledge 0
    reason: A keyed output for a topic in several broker groups was not sent, and failed its input. It now goes to the queue of its key.
  - { <<: *spread, test: a keyed output waits while its topic moves, fails: "'out'" }
  - file: client/leases/emit.io
    test: in a retiring broker group, keyed outputs go ahead to the heir with the same ids at each delivery
    fails: Test timeout exceeded
    reason: >-
      The test leaves the input's topic writable, which a retirement does not. Outputs of such an input kept draining queues from ever
      being emptied. They now go to the writable ones.
  - { <<: *lookup, file: client/producer/producer.io }
  - { <<: *plural, file: cli/commands/up.slow }
  - { <<: *mode, file: cli/commands/up.slow }

fcb995a4:
  - *clock
  - { <<: *scan, file: console/messages.slow }
  - { <<: *backup, file: jepsen-tests/features/group-threads.slow }
  - { <<: *lookup, file: client/producer/producer.io }
  - { <<: *plural, file: cli/commands/up.slow }
  - { <<: *mode, file: cli/commands/up.slow }
  - &warning
    file: client/consumer/push-consumer.io
    test: pulls that keep failing are one warning
    fails: "'pull failed'"
    reason: A consumer warned of failures that it overcame at once. It now warns of a fault that has lasted for 6 s. The messages arrive as before.

'08230166':
  - *clock
  - { <<: *scan, file: console/messages.slow }
  - { <<: *backup, file: jepsen-tests/features/group-threads.slow }
  - *warning
