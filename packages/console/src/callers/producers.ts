import { jsonDecoder, RequestCode, shape } from '@ledgermq/protocol';
import type { Figure } from './caller.ts';

export interface Producer {
  readonly clientId: string;
  readonly producerGroups: string[];
}

interface ProducerTable {
  readonly data: Readonly<
    Record<string, readonly { readonly clientId: string; readonly remoteIP: string }[]>
  >;
}

/** Each client of RocketMQ has it. */
const INNER_GROUP = 'CLIENT_INNER_PRODUCER';
const areProducers = shape.list(shape.object({ clientId: shape.text, remoteIP: shape.text }));
const decodeTable = jsonDecoder<ProducerTable>('a table of producers', {
  data: (value) => typeof value === 'object' && value !== null && Object.values(value).every(areProducers),
});

/** The producers that are connected to the masters, by the addresses of their connections. */
export const PRODUCERS: Figure<ReadonlyMap<string, Producer>> = {
  freshMs: ({ size }) => 10 * size,
  async read({ cluster }, gaps) {
    const request = { code: RequestCode.GET_ALL_PRODUCER_INFO };
    const tables = await gaps.fromBrokers((name) =>
      cluster.query([name], request, (body) => [decodeTable(body)]),
    );
    const producers = new Map<string, Producer>();
    for (const [group, members] of tables.flat().flatMap(({ data }) => Object.entries(data))) {
      for (const { clientId, remoteIP } of members) {
        const producer = producers.get(remoteIP) ?? { clientId, producerGroups: [] };
        producers.set(remoteIP, producer);
        if (group !== INNER_GROUP) producer.producerGroups.push(group);
      }
    }
    return producers;
  },
};
