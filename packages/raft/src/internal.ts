// What only other LedgerMQ packages need. Any release may change it.
