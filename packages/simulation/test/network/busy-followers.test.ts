import test from 'ava';
import { Applications } from '../consumers/applications.ts';

test.serial(
  'followers that read the last entries of a killed master late do not wait for the election timeout',
  (t) =>
    Applications.run(
      1,
      async (apps) => {
        apps.produce(400);
        await apps.pass(500);
        const [master, followers] = [apps.master(), apps.followers()];
        for (const follower of followers) follower.pause();
        await apps.pass(150);
        master.kill('kill');
        await apps.pass(10);
        for (const follower of followers) follower.resume();
        await apps.pass(400);
        t.true(followers.includes(apps.master()));
      },
      3,
      { groups: 1 },
    ),
);
