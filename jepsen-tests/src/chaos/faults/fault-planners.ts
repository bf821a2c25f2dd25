import type { FaultPlanner } from './fault.ts';
import type { FaultKind } from './fault-kinds.ts';
import { returnWithNewAddress } from './address-fault.ts';
import { killVoters } from './election-faults.ts';
import { damageFile } from './file-damage.ts';
import { forgetConnections, hangMasterDisk } from './lasting-faults.ts';
import { failSync, fillDisk, jumpClock, losePower, slowSyncs } from './machine-faults.ts';
import { replaceMember, transferLeadership } from './membership-faults.ts';
import {
  cutClients,
  cutNameServer,
  delayPackets,
  halfOpenConnections,
  isolateMaster,
  losePackets,
  partitionBridge,
  partitionFlapping,
  partitionHalves,
  partitionOneWay,
  partitionRing,
  throttle,
} from './network-faults.ts';
import {
  blockClients,
  killAll,
  killFollower,
  killLoneMaster,
  killMajority,
  killMaster,
  killNameServer,
  pauseFollower,
  pauseGateway,
  pauseMaster,
  rollingRestart,
} from './process-faults.ts';
import { rollingUpgrade } from './upgrade-fault.ts';

export const faultPlanners: Readonly<Record<FaultKind, FaultPlanner>> = {
  'kill-master': killMaster,
  'kill-follower': killFollower,
  'kill-majority': killMajority,
  'kill-all': killAll,
  'kill-lone-master': killLoneMaster,
  'kill-voters': killVoters,
  'pause-master': pauseMaster,
  'sleep-master': pauseMaster,
  'pause-gateway': pauseGateway,
  'pause-follower': pauseFollower,
  'isolate-master': isolateMaster,
  'partition-halves': partitionHalves,
  'partition-one-way': partitionOneWay,
  'partition-bridge': partitionBridge,
  'partition-ring': partitionRing,
  'partition-flapping': partitionFlapping,
  'network-delay': delayPackets,
  'network-loss': losePackets,
  'network-throttle': throttle,
  'half-open-connections': halfOpenConnections,
  'forgotten-connections': forgetConnections,
  'new-address': returnWithNewAddress,
  'clock-jump': jumpClock,
  'slow-sync': slowSyncs,
  'hung-disk': hangMasterDisk,
  'failed-sync': failSync,
  'disk-full': fillDisk,
  'file-damage': damageFile,
  'power-loss': losePower,
  'rolling-restart': rollingRestart,
  'rolling-upgrade': rollingUpgrade,
  'leadership-transfer': transferLeadership,
  'member-replace': replaceMember,
  'namesrv-kill': killNameServer,
  'namesrv-cut': cutNameServer,
  'client-cut': cutClients,
  'block-clients': blockClients,
};
