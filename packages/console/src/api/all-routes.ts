import type { Route } from './route.ts';
import { changeRoutes } from './routes/changes.ts';
import { clusterRoutes } from './routes/cluster.ts';
import { deadLetterRoutes } from './routes/dead-letters.ts';
import { groupDetailRoutes } from './routes/group-details.ts';
import { groupRoutes } from './routes/groups.ts';
import { lookupRoutes } from './routes/lookups.ts';
import { membershipRoutes } from './routes/membership.ts';
import { messageRoutes } from './routes/messages.ts';
import { messagingRoutes } from './routes/messaging.ts';
import { overviewRoutes } from './routes/overview.ts';
import { scheduleRoutes } from './routes/schedules.ts';
import { timelineRoutes } from './routes/timeline.ts';
import { topicDetailRoutes } from './routes/topic-details.ts';
import { topicRoutes } from './routes/topics.ts';
import { trafficRoutes } from './routes/traffic.ts';
import { waitingRoutes } from './routes/waiting.ts';

/** Every route below `/api/v1`, except those of the session. */
export const ROUTES: readonly Route[] = [
  ...overviewRoutes,
  ...trafficRoutes,
  ...clusterRoutes,
  ...membershipRoutes,
  ...topicRoutes,
  ...topicDetailRoutes,
  ...groupRoutes,
  ...groupDetailRoutes,
  ...messagingRoutes,
  ...messageRoutes,
  ...lookupRoutes,
  ...timelineRoutes,
  ...deadLetterRoutes,
  ...waitingRoutes,
  ...scheduleRoutes,
  ...changeRoutes,
];
