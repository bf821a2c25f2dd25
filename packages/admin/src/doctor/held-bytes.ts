import { ledgermq, operand } from '@ledgermq/client/internal';
import { RETRY_TOPIC_PREFIX, type Holding } from '@ledgermq/protocol';
import type { BrokerFacts } from './facts.ts';
import { type Finding } from './finding.ts';

interface Wording extends Pick<Finding, 'subject' | 'remedy' | 'command'> {
  readonly what: string;
  readonly atLimit: string;
}

/** Who is near the limit for messages that retention must keep. */
export function checkHeldBytes({ state, reports }: BrokerFacts): Finding[] {
  return reports
    .flatMap(({ holdings }) => holdings)
    .map((holding): Finding => {
      const { subject, what, atLimit, remedy, command } = wordingOf(holding);
      const isFull = holding.bytes >= holding.bytesMax;
      const usage = `${mebibytes(holding.bytes)} on ${state.brokerName}, and may take ${mebibytes(holding.bytesMax)}`;
      return {
        severity: isFull ? 'critical' : 'warning',
        check: 'held-bytes',
        subject,
        cause: `its ${what} take ${usage}; ${isFull ? 'so' : 'then'} ${atLimit}`,
        remedy: `${remedy}, or raise store.diskSpace.heldBytesMax if the disk has room`,
        command,
      };
    });
}

function wordingOf({ kind, name, topic }: Holding): Wording {
  const ofGroup = (subject: string, what: string, atLimit: string): Wording => {
    const command = ledgermq('groups', 'show', operand(subject));
    return { subject, what, atLimit, remedy: 'find out why its consumers do not finish them', command };
  };
  if (kind === 'leased') return ofGroup(name, `unacknowledged messages of ${topic}`, 'it gets no new ones');
  const refused = { subject: name, atLimit: 'further ones are refused' };
  if (kind === 'half')
    return {
      ...refused,
      what: 'open transactions',
      remedy: 'end them',
      command: ledgermq('transactions', 'list', '--open'),
    };
  if (kind === 'retry')
    return ofGroup(
      name.slice(RETRY_TOPIC_PREFIX.length),
      'retries',
      'messages that fail stay with their consumers',
    );
  return {
    ...refused,
    what: 'delayed messages',
    remedy: 'use shorter delays or smaller bodies',
    command: null,
  };
}

function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
