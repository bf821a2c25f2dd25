import { execFileSync } from 'node:child_process';
import { deflateSync, inflateSync } from 'node:zlib';
import test from 'ava';
import { SysFlag } from '../../src/message/message.ts';
import { reservedBody } from '../../src/message/reserved-body.ts';
import { nodeNet } from '@ledgermq/protocol/net';

const MIB = 1024 * 1024;

test('a large body is decompressed as zlib does it, whatever follows its end', async (t) => {
  for (const bytes of [0, 5, MIB / 4, MIB, 3 * MIB, 4 * MIB + 1]) {
    for (const trailing of [0, 1, MIB]) {
      const stored = deflateSync(Buffer.alloc(bytes, 'order 7'), { level: 0 });
      const record = {
        body: Buffer.concat([stored, Buffer.alloc(trailing, 1)]),
        sysFlag: SysFlag.COMPRESSED,
      };
      const plain = await reservedBody(record, () => Promise.resolve(true), nodeNet.clock);
      t.true(plain?.equals(inflateSync(record.body)), `${bytes} bytes and ${trailing} more`);
    }
  }
});

test('bodies that are too large take no more memory than was reserved for them', (t) => {
  const program = `
    import { readFileSync } from 'node:fs';
    import { reservedBody } from '${new URL('../../src/message/reserved-body.js', import.meta.url).href}';
    const record = { body: readFileSync(0), sysFlag: ${SysFlag.COMPRESSED} };
    const before = process.memoryUsage.rss();
    let most = 0;
    const reserve = async (bytes) => {
      if (bytes === 0) most = Math.max(most, process.memoryUsage.rss() - before);
      return true;
    };
    for (let i = 0; i < 4; i++) await reservedBody(record, reserve).catch((error) => console.log(error.name));
    console.log(String(most));`;
  const input = deflateSync(Buffer.alloc(33 * MIB), { level: 1 });
  const lines = String(execFileSync(process.execPath, ['--input-type=module', '-e', program], { input }))
    .trim()
    .split('\n');
  const keptBytes = Number(lines.pop());
  t.deepEqual(lines, Array<string>(4).fill('RangeError'));
  t.true(keptBytes < 28 * MIB, `${keptBytes} bytes were kept without a reservation`);
});
