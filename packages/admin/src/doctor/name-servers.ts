import { listed } from '@ledgermq/platform';
import { isSettling, LOOK_AGAIN } from './availability.ts';
import { isLocal } from './placement.ts';
import type { ClusterFacts } from './facts.ts';
import type { Finding } from './finding.ts';

export function checkNameServers({ nameServers, brokers, unchecked }: ClusterFacts): Finding[] {
  const running = nameServers.filter(({ problem }) => problem === null);
  const about = { check: 'name-server', command: null } as const;
  const findings = nameServers.flatMap(({ address, problem }): Finding[] => {
    if (problem === null) return [];
    const severity = running.length === 0 ? 'critical' : 'warning';
    const remedy = 'start it, and check its --listen address, the firewall, and whether it requires TLS';
    return [
      { ...about, severity, subject: address, cause: `no name server responds there (${problem})`, remedy },
    ];
  });
  const served = brokers.filter(({ state }) => state.master !== null).map(({ state }) => state.brokerName);
  const isEmpty = brokers.length === 0 && !unchecked.some(({ checks }) => checks.includes('master'));
  for (const { address, masters } of running) {
    const missing = served.filter((name) => !masters.includes(name));
    if (isEmpty ? masters.length > 0 : missing.length === 0) continue;
    const isEarly =
      !isEmpty && brokers.every(({ state }) => !missing.includes(state.brokerName) || isSettling(state));
    findings.push({
      severity: 'critical',
      check: 'registration',
      subject: address,
      cause: isEmpty
        ? 'no broker group is registered there'
        : `this name server knows no master of ${listed(missing)}`,
      remedy: isEarly
        ? LOOK_AGAIN
        : 'start the nodes with its address in namesrvAddr and with its cluster secret; their logs say what fails',
      command: null,
    });
  }
  const [only, ...others] = nameServers;
  if (only !== undefined && others.length === 0 && brokers.some(({ state }) => !isLocal(state))) {
    const cause = 'it is the only known name server; while it is down, clients cannot start';
    const remedy = 'run a second one, unless this address leads to several';
    findings.push({ ...about, severity: 'info', subject: only.address, cause, remedy });
  }
  return findings;
}
