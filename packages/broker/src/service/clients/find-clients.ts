import { CLIENTS_FOUND_MAX, type FoundClient, type FoundClients } from '@ledgermq/protocol';
import type { ClientRegistry } from './client-registry.ts';

const COMPARED_PER_TURN = 5_000;

/** The members of all groups whose client id or address contains a text, in any case. */
export function* findClients(registry: ClientRegistry, text: string): Generator<void, FoundClients> {
  const part = text.toLowerCase();
  const groups = [
    ...Array.from(registry.consumerGroups(), (one) => ['consumer', one.groupName, one.clients] as const),
    ...Array.from(registry.producerGroups(), ([name, members]) => ['producer', name, members] as const),
  ];
  const clients: FoundClient[] = [];
  let compared = 0;
  for (const [role, group, members] of groups) {
    for (const { clientId, connection, language } of members.values()) {
      const address = connection.remoteAddress;
      if (clientId.toLowerCase().includes(part) || address.toLowerCase().includes(part)) {
        if (clients.length === CLIENTS_FOUND_MAX) return { clients, more: true };
        clients.push({ clientId, address, language, role, group });
      }
      compared += 1;
      if (compared % COMPARED_PER_TURN === 0) yield;
    }
  }
  return { clients, more: false };
}
