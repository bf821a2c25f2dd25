import { ExpressionType, type SubscriptionData } from '@ledgermq/protocol';
import { badOptions } from '../errors.ts';
import type { MessageListener } from './message-listener.ts';

/** The parts of a subscription that the error names. */
interface Subscription {
  readonly topic: string;
  readonly data: SubscriptionData;
  readonly tags: ReadonlySet<string> | null;
  readonly listener: MessageListener | null;
}

/** A longer expression is cut in the error. */
const EXPRESSION_CHARS_MAX = 200;

/**
 * Refuses a second `subscribe` of a topic, by which an application usually means both subscriptions. Only a consumer that was started
 * may change its selector, and it keeps its handler.
 *
 * @throws MQClientException ERR_MQ_BAD_OPTIONS with the code for both.
 */
export function checkReplacement(first: Subscription, second: Subscription, wasStarted: boolean): void {
  const isSameSelector =
    first.data.expressionType === second.data.expressionType &&
    first.data.subString === second.data.subString;
  if ((isSameSelector || wasStarted) && first.listener?.handle === second.listener?.handle) return;
  const loss = isSameSelector
    ? 'the first handler would never be called'
    : `messages that only ${quoted(first.data.subString)} selects would be skipped`;
  const reason = `a consumer has one subscription per topic, so ${loss}; for both, write ${codeFor(first, second, isSameSelector)}, or use two consumer groups`;
  throw badOptions(`${reason}. To change the selector, call subscribe after start, with the same handler`);
}

function codeFor(first: Subscription, second: Subscription, isSameSelector: boolean): string {
  const { listener, topic } = second;
  const selector = isSameSelector ? selectorOf(second) : unionOf(first, second);
  if (listener === null) return `subscribe(${quoted(topic)}, ${selector})`;
  const [tag] = first.tags?.size === 1 && second.tags !== null && !isSameSelector ? first.tags : [];
  const handler =
    tag === undefined || first.listener?.handle === listener.handle
      ? 'handler'
      : `(message, context) => (message.tags === ${quoted(tag)} ? first : second)(message, context)`;
  return `subscribe(${quoted(topic)}, ${selector}, ${handler})`;
}

function selectorOf({ data }: Subscription): string {
  const text = quoted(data.subString);
  return data.expressionType === ExpressionType.sql92 ? `MessageSelector.bySql(${text})` : text;
}

function unionOf(first: Subscription, second: Subscription): string {
  if (first.tags !== null && second.tags !== null)
    return quoted([...new Set([...first.tags, ...second.tags])].join(' || '));
  const conditions = [first, second].map(conditionOf);
  if (conditions.includes(null)) return quoted('*');
  return `MessageSelector.bySql(${quoted(conditions.map((one) => `(${one})`).join(' OR '))})`;
}

/** The selector in SQL92; null if it accepts all messages. */
function conditionOf({ data, tags }: Subscription): string | null {
  if (data.expressionType === ExpressionType.sql92) return data.subString;
  return tags === null
    ? null
    : `TAGS IN (${Array.from(tags, (tag) => `'${tag.replaceAll("'", "''")}'`).join(', ')})`;
}

/** As a string literal. */
function quoted(text: string): string {
  const cut = text.length > EXPRESSION_CHARS_MAX ? `${text.slice(0, EXPRESSION_CHARS_MAX)}...` : text;
  return /['\\\n]/.test(cut) ? JSON.stringify(cut) : `'${cut}'`;
}
