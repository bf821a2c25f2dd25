import { Consumer, Worker, type MessageExt } from '@ledgermq/client';
import type { FleetMember, MemberSpec, Tally } from './fleet-member.ts';
import { GrpcConsumer } from './grpc-consumer.ts';
import { JavaConsumer } from './java-consumer.ts';

let created = 0;

/** A client that has not started yet. */
export function memberOf(spec: MemberSpec, tally: Tally): FleetMember {
  const { kind, namesrvAddr, ca, group, topic } = spec;
  // Like process ids, these give no order to the members of a group.
  const id = `${Math.floor(Math.random() * 1e6)}#${process.pid}${(created += 1)}`;
  if (kind === 'Java') return new JavaConsumer(spec, id, tally);
  if (kind === 'gRPC') return new GrpcConsumer(spec, id, tally);
  const options = { namesrvAddr, tls: ca === undefined ? undefined : { ca }, logger: false } as const;
  const handler = ({ body }: MessageExt): void => tally.delivery(group, body);
  const client =
    kind === 'Worker'
      ? new Worker(group, options).subscribe(topic, handler)
      : new Consumer(group, options).subscribe(topic, handler);
  return { start: () => client.start(), stop: () => client.shutdown() };
}
