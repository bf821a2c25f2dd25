import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { deflateSync, inflateSync } from 'node:zlib';
import test from 'ava';
import { testIf } from '@ledgermq/harness';
import { SysFlag } from '../../src/message/message.ts';
import { reservedBody } from '../../src/message/reserved-body.ts';
import { nodeNet } from '@ledgermq/protocol/net';

const MIB = 1024 * 1024;
/** Other systems may count freed memory as resident. */
const onLinux = testIf(test, process.platform === 'linux', "Linux's count of resident memory");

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

const zlibZeros = (mib: number): Buffer => deflateSync(Buffer.alloc(mib * MIB), { level: 1 });

/** Each block has one literal, and a match that repeats it for about a MiB. */
function lz4Zeros(mib: number): Buffer {
  const block = `161000001f000100${'ff'.repeat(4_112)}0000`;
  return Buffer.from(`04224d18607073${block.repeat(mib)}00000000`, 'hex');
}

const { COMPRESSION_ZLIB: ZLIB, COMPRESSION_LZ4: LZ4 } = SysFlag;
for (const [kind, flag, bodyOf, refusal] of [
  ['zlib, too large', ZLIB, () => zlibZeros(33), /more than 33554432/],
  ['zlib, truncated', ZLIB, () => zlibZeros(31).subarray(0, -2), /unexpected end/],
  [
    'zlib, wrong checksum',
    ZLIB,
    () => Buffer.concat([zlibZeros(31).subarray(0, -4), Buffer.alloc(4)]),
    /data check/,
  ],
  ['LZ4, too large', LZ4, () => lz4Zeros(33), /more than 33554432/],
  ['LZ4, truncated', LZ4, () => lz4Zeros(31).subarray(0, -9), /truncated/],
] as const) {
  onLinux(`a refused body leaves no memory behind: ${kind}`, async (t) => {
    const program = `
    import { buffer } from 'node:stream/consumers';
    import { reservedBody } from '${new URL('../../src/message/reserved-body.js', import.meta.url).href}';
    const record = { body: await buffer(process.stdin), sysFlag: ${SysFlag.COMPRESSED | flag} };
    const before = process.memoryUsage.rss();
    let most = 0;
    const reserve = async (bytes) => {
      if (bytes === 0) most = Math.max(most, process.memoryUsage.rss() - before);
      return true;
    };
    for (let i = 0; i < 4; i++) await reservedBody(record, reserve, { immediate: setImmediate }).catch((error) => console.log(error.message));
    console.log(String(most));`;
    // Otherwise glibc keeps some freed memory for later.
    const env = { ...process.env, MALLOC_MMAP_THRESHOLD_: String(MIB) };
    const running = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env });
    running.child.stdin?.end(bodyOf());
    const lines = (await running).stdout.trim().split('\n');
    const keptBytes = Number(lines.pop());
    t.is(lines.filter((line) => refusal.test(line)).length, 4, lines[0]);
    t.true(keptBytes < 28 * MIB, `${keptBytes} bytes were kept without a reservation`);
  });
}
