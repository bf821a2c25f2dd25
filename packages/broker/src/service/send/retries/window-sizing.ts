import { memoryPlanOf } from '../../../config/memory-plan.ts';
import type { Duty } from '../../../replica/duties/duty.ts';
import type { ServiceContext } from '../../common/service-context.ts';

/** Time until the next attempt while the cluster version or a full disk does not allow the command, ms. */
const RETRY_MS = 1_000;

/** Gives the deduplication window of the group the size that fits the memory and the disk of its master. */
export function windowSizing({ replica, config, logger }: ServiceContext): Duty {
  const messages = memoryPlanOf(config).windowMessages;
  return {
    name: 'window-sizing',
    *work(run) {
      while (replica.tables.windowSize.messages !== messages) {
        yield* run.wait((done) => replica.proposer.propose({ type: 'resizeDedupWindow', messages }, done));
        if (replica.tables.windowSize.messages === messages)
          logger.info('deduplication window resized', { messages });
        else yield* run.sleep(RETRY_MS);
      }
    },
  };
}
