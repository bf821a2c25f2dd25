import { BrokerGroups } from './replicas/broker-groups.ts';
import type { Cluster } from './cluster.ts';
import { DeadLetters } from './dead-letters/dead-letters.ts';
import { Explainer } from './explain/explainer.ts';
import { Groups } from './groups/groups.ts';
import { KeyFinder } from './messages/key-finder.ts';
import { Messages } from './messages/messages.ts';
import { Offsets } from './groups/offsets.ts';
import { Replays } from './groups/replays.ts';
import { Timelines } from './timeline/timelines.ts';
import { Timers } from './messages/timers.ts';
import { Purges } from './topics/purges.ts';
import { Schedules } from './topics/schedules.ts';
import { Topics } from './topics/topics.ts';
import { Transactions } from './messages/transactions.ts';
import { Users } from './users.ts';

/** All administration of a cluster. Operations reject with an `MQError`. */
export class Administration {
  readonly cluster: Cluster;
  readonly brokers: BrokerGroups;
  readonly topics: Topics;
  readonly purges: Purges;
  readonly groups: Groups;
  readonly offsets: Offsets;
  readonly messages: Messages;
  readonly replays: Replays;
  readonly deadLetters: DeadLetters;
  readonly transactions: Transactions;
  readonly timers: Timers;
  readonly schedules: Schedules;
  readonly explainer: Explainer;
  readonly keys: KeyFinder;
  readonly timelines: Timelines;
  readonly users: Users;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.brokers = new BrokerGroups(cluster);
    this.topics = new Topics(cluster);
    this.purges = new Purges(cluster, this.topics);
    this.groups = new Groups(cluster);
    this.offsets = new Offsets(cluster, this.topics);
    this.messages = new Messages(cluster, this.topics);
    this.deadLetters = new DeadLetters(cluster, this.topics, this.messages);
    this.transactions = new Transactions(cluster, this.messages);
    this.replays = new Replays(cluster, this.topics, this.groups, this.messages);
    this.timers = new Timers(cluster);
    this.schedules = new Schedules(cluster);
    this.explainer = new Explainer(cluster, this.topics, this.messages);
    this.keys = new KeyFinder(cluster, this.topics, this.messages);
    this.timelines = new Timelines(this);
    this.users = new Users(cluster);
  }
}
