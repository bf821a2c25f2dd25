export interface Period {
  readonly from: number;
  readonly to: number;
}

/** @param outages in the order of their starts */
export function timeOutside({ from, to }: Period, outages: readonly Period[]): number {
  let ms = 0;
  let at = from;
  for (const outage of outages) {
    if (outage.from >= to) break;
    ms += Math.max(0, outage.from - at);
    at = Math.max(at, outage.to);
  }
  return ms + Math.max(0, to - at);
}
