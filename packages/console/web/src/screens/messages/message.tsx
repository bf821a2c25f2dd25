import type { VNode } from 'preact';
import type { Message } from '../../data/api.ts';
import { API } from '../../data/http.ts';
import { href, locate, useRoute } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { DialogButton } from '../../parts/dialog.tsx';
import { Card, Facts, Heading, type Fact } from '../../parts/layout.tsx';
import { TimelineLink, TopicLink } from '../../parts/links.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Moment } from '../../parts/time.tsx';
import { countOf, number } from '../../text/format.ts';
import { BodyCard, isEditable } from './body.tsx';
import { ExplanationsCard } from './explanations.tsx';
import { Journey } from './journey.tsx';
import { SendDialog } from './send-dialog.tsx';

function propertiesOf({ properties }: Message, ofSystem: boolean): Fact[] {
  return properties
    .filter(({ system }) => system === ofSystem)
    .map(({ name, value }) => [name, <code>{value}</code>]);
}

function Properties({ message }: { readonly message: Message }): VNode {
  const { topic, storedIn, brokerName, queueId, queueOffset, keys, shardingKey, deduplicationKey, schedule } =
    message;
  const [own, system] = [propertiesOf(message, false), propertiesOf(message, true)];
  return (
    <div class="padded stack">
      <Facts
        facts={[
          ['Topic', <TopicLink topic={topic} />],
          ['Tag', message.tag],
          [
            'Keys',
            keys.length > 0 &&
              keys.map((key) => (
                <>
                  <TimelineLink of={key} />{' '}
                </>
              )),
          ],
          ['Sharding key', shardingKey && <TimelineLink of={shardingKey} />],
          ['Priority', message.priority],
          ['Deduplication key', deduplicationKey && <TimelineLink of={deduplicationKey} />],
          [
            'Schedule',
            schedule !== null && (
              <>
                <a href={href(['schedules'], { topic, search: schedule.name })}>{schedule.name}</a>, planned
                for <Moment time={schedule.plannedAt} />
              </>
            ),
          ],
          [
            'Sent',
            <>
              <Moment time={message.bornAt} /> from {message.bornHost}
            </>,
          ],
          [
            'Stored in',
            `${storedIn === topic ? '' : `${storedIn}, `}${brokerName} / ${queueId} @ ${number(queueOffset)}`,
          ],
          ['Failed deliveries', message.failures > 0 && number(message.failures)],
          ['Message id', <code>{message.msgId}</code>],
          ['Id of this copy', <code>{message.id}</code>],
          ...own,
        ]}
      />
      <details>
        <summary>{countOf(system.length, 'property', 'properties')} of clients and nodes</summary>
        <Facts facts={system} />
      </details>
    </div>
  );
}

export function MessageScreen({ name: id }: { readonly name: string }): VNode {
  const topic = useRoute().query.get('topic');
  const message = useResource<Message>(locate(['messages', id], { topic }), null);
  const { data } = message;
  return (
    <>
      <Heading
        title={data === null || data.keys.length === 0 ? (data?.msgId ?? id) : data.keys.join(' ')}
        parent={<a href={href(['messages'], { topic: data?.topic ?? topic })}>Messages</a>}
      >
        {data !== null && (
          <a
            class="button"
            download={`receipt-${data.id}.json`}
            href={API + locate(['messages', data.id, 'receipt'], { topic })}
          >
            Receipt
          </a>
        )}
        {data !== null && isEditable(data.body) && (
          <DialogButton label="Edit and send a copy">
            {(close) => <SendDialog topic={data.topic} original={data} onClose={close} />}
          </DialogButton>
        )}
      </Heading>
      <ExplanationsCard id={id} topic={topic} />
      <Shown resource={message}>
        {(shown) => (
          <>
            <div class="columns">
              <BodyCard body={shown.body} />
              <div class="stack">
                <Card title="Properties">
                  <Properties message={shown} />
                </Card>
                <Card title="Journey to the topic">
                  <div class="padded">
                    <Journey steps={shown.journey} />
                  </div>
                </Card>
              </div>
            </div>
            <SameCommand of={shown} />
          </>
        )}
      </Shown>
    </>
  );
}
