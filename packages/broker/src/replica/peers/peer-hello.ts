import { ownCopy } from '@ledgermq/platform';
import { TLS_HANDSHAKE } from '@ledgermq/protocol/tls';
import { BrokerError } from '../../errors.ts';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import { readAnnouncement, type NodeAnnouncement } from './node-announcement.ts';
import { readIntroduction, readVerdict, type NodeIntroduction, type Verdict } from './peer-directory.ts';

/*
 * A hello, the first message on a peer connection: u32 magic "LMQP", u8 version, u16 length,
 * JSON {"cluster","from","to"}. The called node answers with a hello of its own. Without a cluster secret, frames with
 * Raft messages follow. With a secret, both hellos contain a "nonce", and each side sends a second one with a "proof",
 * the caller first; see peer-handshake.ts. The first hello of the caller may have a "node" with its addresses, and
 * "supports" with its highest cluster version.
 *
 * A caller that has "self" in its first hello gets a "verdict" in the last one of the called node; see peer-directory.ts.
 * Only such a caller may leave "to" empty.
 *
 * After the handshake, the called node acknowledges received data with a zero byte. Release 0.5.0 does that, and expects it, only if
 * the first hellos of both sides have "acks".
 *
 * Version 2 added the answer. Without it, any port that accepts connections would look like a working peer.
 */
const MAGIC = 0x4c4d5150;
const VERSION = 2;
const PREFIX_BYTES = 7;
const HELLO_BYTES_MAX = 4096;

/** In place of the id of the called node, if the caller does not know it. */
export const ANY_NODE = '';

/** What to do about a node of a release before the previous one. */
export const UPGRADE_REMEDY =
  'a release before 0.5.0 cannot run beside this one: stop all nodes, then start them all with the new release';

/** Additional fields of a hello. */
export interface HelloFields {
  readonly node?: NodeAnnouncement;
  readonly self?: NodeIntroduction;
  readonly verdict?: Verdict;
  readonly supports?: number;
  readonly acks?: true;
  /** Only when the cluster has a secret, like `proof`. */
  readonly nonce?: string;
  readonly proof?: string;
}

/** What a caller says about its data in every hello; see `Lineage`. One that has data and was never restored says nothing. */
export interface LineageClaim {
  /** The id of the restore from which its cluster comes. */
  readonly restored?: string;
  /** It has no data, and belongs to whichever cluster calls it first. */
  readonly empty?: true;
}

export function encodeHello(cluster: string, from: string, to: string, more: HelloFields = {}): Buffer {
  const text = Buffer.from(JSON.stringify({ cluster, from, to, ...more }));
  const hello = Buffer.allocUnsafe(PREFIX_BYTES + text.length);
  hello.writeUInt32BE(MAGIC, 0);
  hello.writeUInt8(VERSION, 4);
  hello.writeUInt16BE(text.length, 5);
  text.copy(hello, PREFIX_BYTES);
  return hello;
}

/** Reads one hello from a connection and checks that it is addressed to this node of this cluster. */
export class HelloReader {
  readonly #cluster: string;
  readonly #nodeId: string;
  #gathered: Buffer = Buffer.alloc(0);
  #peer = '';
  #nonce: string | null = null;
  #proof: string | null = null;
  #node: NodeAnnouncement | null = null;
  #self: NodeIntroduction | null = null;
  #verdict: Verdict | null = null;
  #asksWay = false;
  #supports: number = ClusterVersion.LOWEST;
  #lineage: LineageClaim = {};

  constructor(cluster: string, nodeId: string) {
    this.#cluster = cluster;
    this.#nodeId = nodeId;
  }

  /** Node id of the sender; empty until the hello is complete. */
  get peer(): string {
    return this.#peer;
  }

  get nonce(): string | null {
    return this.#nonce;
  }

  get proof(): string | null {
    return this.#proof;
  }

  get node(): NodeAnnouncement | null {
    return this.#node;
  }

  get self(): NodeIntroduction | null {
    return this.#self;
  }

  get verdict(): Verdict | null {
    return this.#verdict;
  }

  /** Whether the hello is addressed to `ANY_NODE`. Also valid after it was refused. */
  get asksWay(): boolean {
    return this.#asksWay;
  }

  get supports(): number {
    return this.#supports;
  }

  get lineage(): LineageClaim {
    return this.#lineage;
  }

  /** Returns the bytes after the hello, or null while it is incomplete. Throws PEER_FRAME_INVALID. */
  push(chunk: Buffer): Buffer | null {
    const input = this.#gathered.length === 0 ? chunk : Buffer.concat([this.#gathered, chunk]);
    if (input[0] === TLS_HANDSHAKE) throw refused('it uses TLS, and this node has no peerTls');
    if (input.length >= 4 && input.readUInt32BE(0) !== MAGIC)
      throw refused('it does not use the peer protocol');
    const version = input[4] ?? VERSION;
    if (version !== VERSION)
      throw refused(`it uses protocol version ${version}${version < VERSION ? `; ${UPGRADE_REMEDY}` : ''}`);
    if (input.length >= PREFIX_BYTES) {
      const bytes = input.readUInt16BE(5);
      if (bytes > HELLO_BYTES_MAX) throw refused('its handshake message is too long');
      if (input.length >= PREFIX_BYTES + bytes) {
        this.#read(input.subarray(PREFIX_BYTES, PREFIX_BYTES + bytes).toString());
        return input.subarray(PREFIX_BYTES + bytes);
      }
    }
    this.#gathered = ownCopy(input);
    return null;
  }

  #read(text: string): void {
    let hello: unknown;
    try {
      hello = JSON.parse(text);
    } catch (error) {
      throw refused('its handshake message is not JSON', error);
    }
    if (typeof hello !== 'object' || hello === null) throw refused('its handshake message is empty');
    const {
      cluster,
      from,
      to,
      nonce = null,
      proof = null,
      node = null,
      supports,
      self,
      verdict,
    } = hello as Record<string, unknown>;
    this.#self = readIntroduction(self);
    this.#verdict = readVerdict(verdict);
    this.#asksWay = to === ANY_NODE && this.#self !== null;
    if (this.#asksWay && typeof from === 'string') this.#peer = from;
    if (cluster !== this.#cluster) throw refused(`it belongs to the cluster ${JSON.stringify(cluster)}`);
    if (to !== this.#nodeId && !this.#asksWay) throw refused(`it expected the node ${JSON.stringify(to)}`);
    if (typeof from !== 'string' || from === '') throw refused('its handshake message has no node id');
    if (!isTextOrNull(nonce) || !isTextOrNull(proof)) throw refused('its nonce or proof is not a string');
    this.#node = node === null ? null : readAnnouncement(node);
    if (node !== null && this.#node === null) throw refused('its addresses are not valid');
    if (typeof supports === 'number' && Number.isSafeInteger(supports)) this.#supports = supports;
    this.#lineage = lineageOf(hello);
    this.#peer = from;
    this.#nonce = nonce;
    this.#proof = proof;
  }
}

/** The error with which a peer connection is closed. */
export function refused(why: string, cause?: unknown): BrokerError {
  return new BrokerError('PEER_FRAME_INVALID', why, cause === undefined ? undefined : { cause });
}

function lineageOf({
  restored,
  empty,
}: {
  readonly restored?: unknown;
  readonly empty?: unknown;
}): LineageClaim {
  if (restored === undefined) return empty === true ? { empty } : {};
  if (typeof restored === 'string' && /^\w{1,64}$/.test(restored)) return { restored };
  throw refused('its restore id is not valid');
}

function isTextOrNull(value: unknown): value is string | null {
  return value === null || typeof value === 'string';
}
