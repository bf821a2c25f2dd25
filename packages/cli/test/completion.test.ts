import { spawnSync } from 'node:child_process';
import test from 'ava';
import { runCli, testIf } from '@ledgermq/harness';

const onUnix = testIf(test, process.platform !== 'win32', 'bash');

onUnix('bash quotes the names that it inserts, and runs nothing of the line', async (t) => {
  const { stdout: script } = await runCli(['completion', 'bash']);
  const input = `${script}
    exec 3>&1
    ledgermq() { printf '%s\\ttopic\\n' 'orders|sh' other; echo :4; }
    __ledgermq_complete
    printf %s "\${COMPREPLY[*]}"`;
  const inserted = {
    'tail ': 'orders\\|sh other',
    'tail ord': 'orders\\|sh',
    'tail orders\\|': 'orders\\|sh',
    'lag --topic=ord': 'orders\\|sh',
    "tail 'ord": 'orders|sh',
    "tail 'ord'": 'orders\\|sh',
    'tail $(echo ran >&3) ot': 'other',
  };
  for (const [typed, stdout] of Object.entries(inserted)) {
    const line = `ledgermq ${typed}`;
    const env = { ...process.env, COMP_LINE: line, COMP_POINT: String(line.length) };
    t.like(spawnSync('bash', ['--norc'], { input, env, encoding: 'utf8' }), { stdout, stderr: '' }, typed);
  }
});

test('zsh and PowerShell insert no name without quoting it', async (t) => {
  const [zsh, powershell] = await Promise.all([
    runCli(['completion', 'zsh']),
    runCli(['completion', 'powershell']),
  ]);
  t.regex(zsh.stdout, /eval _describe (?!.* -Q )/);
  t.is(powershell.code, 0);
  t.notRegex(powershell.stdout, /CompletionResult\]::new\((?!.*escapeString)/);
});
