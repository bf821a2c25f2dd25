import { isObject, joinHostPort } from '@ledgermq/platform';
import { parseHostPort } from '../schema/host-port.ts';
import { readSettings, type Reading } from '../schema/settings-reader.ts';
import { brokerRelations } from './broker-relations.ts';
import { brokerSettings, type BrokerSettings } from './broker-settings.ts';
import { removedSettings } from './removed-settings.ts';
import { withUserSettings } from './user-settings.ts';

/** Reads a parsed configuration file. */
export function readBrokerSettings(value: unknown): Reading<BrokerSettings> {
  const reading = readSettings(brokerSettings, withUserSettings(withColdReadDefault(value)), {
    relations: brokerRelations,
    removed: removedSettings,
  });
  return reading.settings === null ? reading : { ...reading, settings: ofJoiningNode(reading.settings) };
}

/** A rate for reads of older messages applies however idle the event loop is, unless the file also sets `coldReadBusyPercent`. */
function withColdReadDefault(value: unknown): unknown {
  if (!isObject(value) || !isObject(value['limits'])) return value;
  const { limits } = value;
  if ((limits['coldReadYieldsAt'] ?? limits['coldReadBytesPerSecond']) === undefined) return value;
  return { ...value, limits: { coldReadBusyPercent: 0, ...limits } };
}

/** A node that joins is its own only peer and has no groups, also if it shares its file with the first nodes. */
function ofJoiningNode(settings: BrokerSettings): BrokerSettings {
  const { nodeId: id, peers, peerAddress, peerListen, brokerIP1 } = settings;
  if (peers.some((peer) => peer.id === id)) return settings;
  const { host = '', port = 0 } = parseHostPort(peerListen) ?? {};
  const listening =
    host === '0.0.0.0' || host === '::' ? joinHostPort({ host: brokerIP1, port }) : peerListen;
  const own = Object.freeze({ id, peerAddress: peerAddress ?? listening });
  return Object.freeze({ ...settings, peers: Object.freeze([own]), groups: Object.freeze([]) });
}
