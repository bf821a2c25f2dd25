import type { GroupPort } from '../src/replica/group-port.ts';

declare module './memory-group.ts' {
  interface MemoryGroup extends Pick<GroupPort, 'clusterVersion' | 'nodesToUpgrade'> {}
}
