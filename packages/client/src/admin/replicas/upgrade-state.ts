interface Member {
  readonly nodeId: string;
  readonly release?: string | null;
  /** Null if unknown. */
  readonly supportedClusterVersion: number | null;
}

/** The lowest cluster version that a node of this release accepts from a peer. */
const PEER_VERSION_MIN = 7;

/** Why the members cannot run together, and the remedy; null unless some are of a release before 0.5.0, and others of one after it. */
export function releaseGap(
  members: readonly Member[],
): { readonly cause: string; readonly remedy: string } | null {
  const old = members.filter(
    ({ supportedClusterVersion }) => (supportedClusterVersion ?? Infinity) < PEER_VERSION_MIN,
  );
  const hasNewer = members.some(
    ({ supportedClusterVersion, release }) =>
      (supportedClusterVersion ?? 0) >= PEER_VERSION_MIN && release !== '0.5.0',
  );
  if (old.length === 0 || !hasNewer) return null;
  return {
    cause: `the release of ${old.map(({ nodeId }) => nodeId).join(', ')} is older than 0.5.0, so the new nodes refuse it`,
    remedy: 'stop all nodes, then start them all with the new release',
  };
}

/** What an operator must do next if the members of a broker do not all support exactly the version in force. */
export function upgradeWarnings(clusterVersion: number | null, members: readonly Member[]): string[] {
  const gap = releaseGap(members);
  if (gap !== null) return [`${gap.cause}: ${gap.remedy}`];
  if (clusterVersion === null) return [];
  const below = (version: number, unknown: number): string =>
    members
      .filter(({ supportedClusterVersion }) => (supportedClusterVersion ?? unknown) < version)
      .map(({ nodeId }) => nodeId)
      .join(', ');
  const outdated = below(clusterVersion, clusterVersion);
  if (outdated !== '') return [`upgrade ${outdated}: too old for cluster version ${clusterVersion}`];
  const highest = Math.max(...members.map(({ supportedClusterVersion }) => supportedClusterVersion ?? 0));
  if (highest <= clusterVersion) return [];
  const waiting = below(highest, 0);
  return [
    waiting === ''
      ? `all members support cluster version ${highest}; \`ledgermq upgrade finalize\` raises it now`
      : `cluster version ${highest} waits for the upgrade of ${waiting}`,
  ];
}
