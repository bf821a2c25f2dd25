import type { Route } from './route.ts';
import { clusterRoutes } from './routes/cluster.ts';
import { groupRoutes } from './routes/groups.ts';
import { messagingRoutes } from './routes/messaging.ts';
import { overviewRoutes } from './routes/overview.ts';
import { topicRoutes } from './routes/topics.ts';

/** Every route below `/api/v1`, except those of the session. */
export const ROUTES: readonly Route[] = [
  ...overviewRoutes,
  ...clusterRoutes,
  ...topicRoutes,
  ...groupRoutes,
  ...messagingRoutes,
];
