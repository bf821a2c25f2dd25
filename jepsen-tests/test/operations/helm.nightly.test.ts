import { runCli, testIf, until } from '@ledgermq/harness';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CheckedLoad } from './checked-load.ts';
import { LocalRelease } from './local-release.ts';

const withHelm = testIf(test, spawnSync('helm', ['version']).status === 0, 'helm');

withHelm(
  'the pods and hooks of the Helm chart grow, shrink and grow again by the number of replicas',
  async (t) => {
    const release = new LocalRelease();
    t.teardown(() => release.stop());
    await release.install();
    const namesrvAddr = release.placed('ledgermq-namesrv.default.svc:9876');
    const [ca, keys] = [
      join(release.folder, 'secrets/ca.pem'),
      join(release.folder, 'secrets/admin-credentials.json'),
    ];
    const env = { NAMESRV_ADDR: namesrvAddr, LEDGERMQ_TLS_CA: ca, LEDGERMQ_CREDENTIALS_FILE: keys };
    const voters = async (): Promise<number> =>
      (await runCli(['members', '--json'], { env })).json.filter(
        ({ votes, lag }) => votes === true && lag !== null,
      ).length;
    await until(async () => (await voters()) === 3, 'the cluster has started', 90_000);
    const credentials = JSON.parse(readFileSync(keys, 'utf8')) as { accessKey: string; secretKey: string };
    const authorization = `Basic ${btoa(`${credentials.accessKey}:${credentials.secretKey}`)}`;
    const overview = release.placed('http://ledgermq-console.default.svc:18090/api/v1/overview');
    t.like(await (await fetch(overview, { headers: { authorization } })).json(), { nodes: 3 });
    const load = await CheckedLoad.start(t, { namesrvAddr, credentials, tls: { ca: readFileSync(ca) } });

    for (const replicas of [5, 3, 4]) {
      await release.upgrade(replicas);
      t.is(await voters(), replicas);
    }
    t.regex(readdirSync(join(release.folder, 'ledgermq-3/data')).join(), /^node,removed-[\d-]+$/);
    await load.finish();

    // ledgermq-2 misses the return of ledgermq-4, and is the first to tell it that it was removed.
    await release.switchOff('ledgermq-2');
    await release.upgrade(5);
    const directories = (): string[] => readdirSync(join(release.folder, 'ledgermq-4/data'));
    const before = directories();
    const isUp = async (id: string): Promise<boolean> => {
      const admin = release.placed(`${id}.ledgermq-nodes.default.svc:18081`);
      return (await runCli(['nodes', 'list', '--admin', admin], { env })).code === 0;
    };
    await release.switchOff('ledgermq-0', 'ledgermq-1', 'ledgermq-3', 'ledgermq-4');
    for (const id of ['ledgermq-2', 'ledgermq-4']) {
      release.switchOn(id);
      await until(() => isUp(id), `${id} responds`, 60_000);
    }
    release.switchOn('ledgermq-0', 'ledgermq-1', 'ledgermq-3');
    await until(async () => (await voters()) === 5, 'all are back', 90_000);
    t.deepEqual(directories(), before);
  },
);
