type Attributes = Readonly<Record<string, string>>;

/** With the value `PRIORITY`, each queue of the topic in a broker group is a level, and queue 0 is the lowest. */
export const MESSAGE_TYPE = 'message.type';
/** With the value `single`, the topic stays in one broker group. Clients and tools follow it; brokers only keep it. */
export const PLACEMENT = 'placement';
/** The attribute of a consumer group: the percentage of its receives that begin at the highest level. */
export const PRIORITY_FACTOR = 'priority.factor';

export function hasPriorities(attributes: Attributes): boolean {
  return attributes[MESSAGE_TYPE] === 'PRIORITY';
}

export function staysInOneBrokerGroup(attributes: Attributes): boolean {
  return attributes[PLACEMENT] === 'single';
}

/** @param attributes those of a consumer group */
export function priorityFactorOf(attributes: Attributes): number {
  return Number(attributes[PRIORITY_FACTOR] ?? 100);
}
