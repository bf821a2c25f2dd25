import { createContext } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { Findings, Overview } from './api.ts';
import { History, type Sample } from './history.ts';
import { useResource, type Resource } from './use-resource.ts';

/** What is read on every screen: for the sentence of state, and so that the charts have no gaps. */
export interface Watch {
  readonly findings: Resource<Findings>;
  readonly overview: Resource<Overview>;
  readonly samples: readonly Sample[];
}

const IN_SIGHT_MS = 2000;
const OTHERWISE_MS = 5000;

export const WatchContext = createContext<Watch | null>(null);

export function useWatching(mayReadCluster: boolean, chartsInSight: boolean): Watch {
  const [history] = useState(() => new History());
  const findings = useResource<Findings>(mayReadCluster ? 'findings' : null, OTHERWISE_MS);
  const overview = useResource<Overview>(
    mayReadCluster ? 'overview' : null,
    chartsInSight ? IN_SIGHT_MS : OTHERWISE_MS,
  );
  if (overview.data !== null) history.add(overview.data);
  return { findings, overview, samples: history.samples };
}

export function useWatch(): Watch {
  const watch = useContext(WatchContext);
  if (watch === null) throw new Error('views are rendered only inside the frame');
  return watch;
}
