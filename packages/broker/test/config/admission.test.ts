import test from 'ava';
import { admissionOf } from '../../src/cluster/admission.ts';
import { FactTable } from '../../src/cluster/fact-table.ts';
import { Topology } from '../../src/cluster/topology.ts';
import type { Caller } from '../../src/replica/peers/peer-directory.ts';
import { brokerConfig } from '../broker-config.ts';

test('a node refuses itself, but not another node that shares its identity', (t) => {
  const topology = new Topology(brokerConfig({}), new FactTable());
  const callee = { topology, identity: 'x', isMember: true };
  const self = { identity: 'x', peerAddress: '127.0.0.1:1' };
  t.like(admissionOf(callee, { id: topology.file.nodeId, self } as Caller), {
    refusal: { reason: 'not-a-member' },
  });
  t.false('refusal' in admissionOf(callee, { id: 'twin', self } as Caller));
});
