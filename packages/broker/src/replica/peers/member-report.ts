import { ClusterVersion } from '../../machine/cluster-version.ts';

/** Information that members exchange with votes and heartbeats, independent of consensus. */
export interface MemberReport {
  /** Time by the `DeliveryClock` of the sender, ms; null if the sender does not know it. */
  readonly deliveryTime: number | null;
  /** Wall clock of the sender, ms. */
  readonly wallTime: number;
  /**
   * Log address up to which the sender would delete its log if no messages were waiting there; 0 if no message blocks
   * deletion.
   */
  readonly logHeldTo: number;
  /** As far as the sender knows, no message is waiting before this log address. */
  readonly logNeededFrom: number;
  /** The highest `ClusterVersion` that the sender can apply. */
  readonly supportedVersion: number;
}

/*
 * Four big-endian float64 values in the order of the interface, where NaN encodes null, and the version as u16. Members
 * that support only the lowest version leave it out.
 */
const VERSION_AT = 32;
const REPORT_BYTES = 34;

export function encodeReport(report: MemberReport): Uint8Array {
  const { deliveryTime, wallTime, logHeldTo, logNeededFrom, supportedVersion } = report;
  const bytes = new Uint8Array(REPORT_BYTES);
  const view = new DataView(bytes.buffer);
  [deliveryTime ?? Number.NaN, wallTime, logHeldTo, logNeededFrom].forEach((value, at) => {
    view.setFloat64(at * 8, value);
  });
  view.setUint16(VERSION_AT, supportedVersion);
  return bytes;
}

/** Null if the bytes are not a report. Fields added by later releases are ignored. */
export function decodeReport(bytes: Uint8Array): MemberReport | null {
  if (bytes.length < VERSION_AT) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const [time = 0, wallTime = 0, logHeldTo = 0, logNeededFrom = 0] = [0, 8, 16, 24].map((at) =>
    view.getFloat64(at),
  );
  if (![wallTime, logHeldTo, logNeededFrom].every(isNatural)) return null;
  if (!Number.isNaN(time) && !isNatural(time)) return null;
  const deliveryTime = Number.isNaN(time) ? null : time;
  const supportedVersion = bytes.length < REPORT_BYTES ? ClusterVersion.LOWEST : view.getUint16(VERSION_AT);
  return { deliveryTime, wallTime, logHeldTo, logNeededFrom, supportedVersion };
}

function isNatural(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
