interface Member {
  readonly nodeId: string;
  /** Null if unknown. */
  readonly supportedClusterVersion: number | null;
}

/** What an operator must do next if the members of a broker do not all support exactly the version in force. */
export function upgradeWarnings(clusterVersion: number | null, members: readonly Member[]): string[] {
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
