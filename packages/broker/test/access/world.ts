import { decodeAccessRefusal, encodeSendHeaderV2, type RemotingCommand } from '@ledgermq/protocol';
import { ServedCluster, type TestClient } from '../conformance/served-cluster.ts';
import { sendHeader } from '../server-fixture.ts';
import { json } from './request-samples.ts';

export const SECRET = 'secret-of-every-user';

export type Settings = Readonly<Record<string, unknown>>;

/** A group with access control, whose master is n1. */
export class World {
  readonly served: ServedCluster;

  private constructor(served: ServedCluster) {
    this.served = served;
  }

  static async start(
    settings: Settings = {},
    nodeSettings: Readonly<Record<string, Settings>> = {},
  ): Promise<World> {
    const secured = {
      clusterSecret: 'the-secret-of-the-cluster',
      authenticationEnabled: true,
      authorizationEnabled: true,
      initAuthenticationUser: { username: 'root', password: SECRET },
    };
    const served = await ServedCluster.start({ ...secured, ...settings }, 0, 'elected', { nodeSettings });
    await served.cluster.pass(500);
    return new World(served);
  }

  connect(user: string | null, node = 'n1', host?: string): TestClient {
    const client = this.served.connect(node, host);
    client.credentials = user === null ? null : { accessKey: user, secretKey: SECRET };
    return client;
  }

  ask(
    client: TestClient,
    code: number,
    fields: Readonly<Record<string, string>>,
    body?: Buffer,
  ): Promise<RemotingCommand> {
    return this.served.answer(client, this.served.request(client, code, fields, body));
  }

  async send(client: TestClient, more: Readonly<Record<string, string>> = {}): Promise<string> {
    const fields = { ...encodeSendHeaderV2(sendHeader({ properties: '' })), ...more };
    return outcomeOf(await this.ask(client, 310, fields, json('hello')));
  }

  async administer(
    code: number,
    username: string,
    body: object = {},
    fields: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const names = { username, subject: `User:${username}` };
    const response = await this.ask(
      this.connect('root'),
      code,
      { ...names, ...fields },
      json({ ...names, ...body }),
    );
    if (response.code !== 0)
      throw new Error(`${code} was answered with ${response.code}: ${response.remark}`);
    await this.served.cluster.level();
  }

  /** @param permissions "action resource" and perhaps a network */
  async addUser(name: string, permissions: readonly string[]): Promise<void> {
    await this.administer(3001, name, { password: SECRET });
    const entries = permissions.map((one) => {
      const [action, resource, ...sourceIps] = one.split(' ');
      return { resource, actions: [action], sourceIps, decision: 'Allow' };
    });
    await this.administer(3006, name, { policies: [{ entries }] });
  }

  /** The refusals that a node has reported. */
  refusals(node: string): string[] {
    return this.served.refusals
      .filter((one) => one.node === node)
      .map(({ code, denial, outcome }) => `${code} ${denial.reason} ${outcome}`);
  }
}

export function outcomeOf(response: RemotingCommand | undefined): string {
  if (response === undefined) return 'none';
  const refusal = decodeAccessRefusal(response);
  if (refusal === null) return `code ${response.code}`;
  return refusal.kind === 'identity'
    ? 'identity'
    : `${refusal.user} lacks ${refusal.action} ${refusal.resource}`;
}
