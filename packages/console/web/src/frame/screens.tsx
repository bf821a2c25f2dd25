import type { VNode } from 'preact';
import type { IconName } from '../parts/icon.tsx';
import { Heading } from '../parts/layout.tsx';
import { ChangesScreen } from '../screens/changes/changes.tsx';
import { ClusterScreen } from '../screens/cluster/cluster.tsx';
import { LettersScreen } from '../screens/dead-letters/groups.tsx';
import { GroupLettersScreen } from '../screens/dead-letters/letters.tsx';
import { GroupScreen } from '../screens/groups/group.tsx';
import { GroupsScreen } from '../screens/groups/groups.tsx';
import { ClientsScreen } from '../screens/lookups/clients.tsx';
import { LogEntriesScreen } from '../screens/lookups/log-entries.tsx';
import { MessageScreen } from '../screens/messages/message.tsx';
import { MessagesScreen } from '../screens/messages/messages.tsx';
import { NowScreen } from '../screens/now/now.tsx';
import { SchedulesScreen } from '../screens/schedules/schedules.tsx';
import { TimelineScreen } from '../screens/timeline/timeline.tsx';
import { TopicScreen } from '../screens/topics/topic.tsx';
import { TopicsScreen } from '../screens/topics/topics.tsx';
import { WaitingScreen } from '../screens/waiting/waiting.tsx';

interface Screen {
  /** The first part of its addresses. */
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  readonly All: () => VNode;
  /** The view of what the second part names. */
  readonly One?: (props: { readonly name: string }) => VNode;
}

export const SCREENS: readonly Screen[] = [
  { path: '', title: 'Now', icon: 'now', All: NowScreen },
  { path: 'cluster', title: 'Cluster', icon: 'cluster', All: ClusterScreen },
  { path: 'topics', title: 'Topics', icon: 'topics', All: TopicsScreen, One: TopicScreen },
  { path: 'groups', title: 'Consumer groups', icon: 'groups', All: GroupsScreen, One: GroupScreen },
  { path: 'messages', title: 'Messages', icon: 'messages', All: MessagesScreen, One: MessageScreen },
  {
    path: 'dead-letters',
    title: 'Dead letters',
    icon: 'letters',
    All: LettersScreen,
    One: GroupLettersScreen,
  },
  { path: 'waiting', title: 'Waiting', icon: 'waiting', All: WaitingScreen },
  { path: 'schedules', title: 'Schedules', icon: 'schedules', All: SchedulesScreen },
  { path: 'changes', title: 'Changes', icon: 'changes', All: ChangesScreen },
];

/** Views to which only the search field leads. */
const LOOKUPS: readonly Partial<Screen>[] = [
  { path: 'clients', One: ClientsScreen },
  { path: 'timeline', One: TimelineScreen },
  { path: 'log', One: LogEntriesScreen },
];

export function viewOf([first = '', name]: readonly string[]): VNode {
  const { All, One } = [...SCREENS, ...LOOKUPS].find(({ path }) => path === first) ?? {};
  if (name === undefined && All !== undefined) return <All />;
  if (name !== undefined && One !== undefined) return <One name={name} />;
  return <Heading title="There is no such page" about="Choose a screen, or press / to search." />;
}
