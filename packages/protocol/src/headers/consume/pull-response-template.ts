import type { Buffer } from 'node:buffer';
import { PROTOCOL_VERSION } from '../../frame/command.ts';
import { FRAME_PREFIX_BYTES, writeFramePrefix } from '../../frame/frame.ts';
import { flatText } from '../../frame/text.ts';
import type { PullResponseHeader } from './pull-message.ts';

export type PullOffsets = Omit<PullResponseHeader, 'topicSysFlag' | 'groupSysFlag'>;

const FINISH = flatText(`,"remark":"FOUND","serializeTypeCurrentRPC":"JSON","version":${PROTOCOL_VERSION}}`);

/**
 * The frame of a pull response with messages and a JSON header. The caller writes the messages into its last `bodyBytes`.
 * Equivalent to `createResponse` with `encodePullResponseHeader`, at a fraction of the cost.
 */
export function pullResponseTemplate(
  opaque: number,
  { suggestWhichBrokerId, nextBeginOffset, minOffset, maxOffset }: PullOffsets,
  bodyBytes: number,
  allocate: (bytes: number) => Buffer,
): Buffer {
  const header =
    `{"code":0,"extFields":{"suggestWhichBrokerId":"${suggestWhichBrokerId}","nextBeginOffset":"${nextBeginOffset}` +
    `","minOffset":"${minOffset}","maxOffset":"${maxOffset}` +
    `","topicSysFlag":"0","groupSysFlag":"0"},"flag":1,"language":"JAVA","opaque":${opaque}${FINISH}`;
  const frame = allocate(FRAME_PREFIX_BYTES + header.length + bodyBytes);
  writeFramePrefix(frame, 0, 0, header.length, bodyBytes);
  frame.write(header, FRAME_PREFIX_BYTES, 'latin1');
  return frame;
}
