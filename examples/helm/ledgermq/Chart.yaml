apiVersion: v2
name: ledgermq
description: A LedgerMQ cluster with TLS and access control, which grows and shrinks with its number of replicas
type: application
version: 0.6.0
