const ROW = 16;

/** As `xxd`. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let start = 0; start < bytes.length; start += ROW) {
    const row = [...bytes.subarray(start, start + ROW)];
    const hex = row.map((byte, at) => byte.toString(16).padStart(2, '0') + ' '.repeat(at % 2)).join('');
    const text = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
    lines.push(`${start.toString(16).padStart(6, '0')}  ${hex.padEnd(ROW * 2.5)} ${text}`);
  }
  return lines.join('\n');
}
