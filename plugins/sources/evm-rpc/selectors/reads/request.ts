import { hash } from "node:crypto"
import type { PluginFunction } from "./plugin.ts"

/** What can be read of any address. `code` is the size of its code, and `delegate` its first 23 bytes. */
export const ACCOUNT_KINDS = ["balance", "code", "nonce", "delegate"] as const
export type AccountKind = (typeof ACCOUNT_KINDS)[number]

/** One question about the state at a block. Equal requests of several monitors are sent once. */
export interface StateRequest {
  /**
   * What is read. A `call` may write, and no instruction reads a `nonce`, so these go alone. The others can share a
   * call.
   */
  readonly kind: "view" | "call" | "storage" | AccountKind
  readonly address: string
  /** The call data or the slot; otherwise empty. */
  readonly data: string
  /** How many blocks before that block the state is read. */
  readonly blocksAgo: number
  /** The other network that is asked, at the time of that block; null for the monitor's own. */
  readonly network: string | null
  /** Set if a plugin answers the call, and no contract. */
  readonly plugin?: PluginFunction | undefined
  /** The parameters of a `call` that has more than an address and data. */
  readonly written?: { readonly transaction: object; readonly overrides: ReadonlyArray<unknown> }
  /** A key that is equal for equal requests. */
  readonly key: string
}

export const stateRequest = (
  kind: StateRequest["kind"],
  address: string,
  data: string,
  blocksAgo = 0,
  network: string | null = null,
): StateRequest => ({
  kind,
  address,
  data,
  blocksAgo,
  network,
  key: `${kind} ${address} ${data}${blocksAgo === 0 ? "" : ` -${blocksAgo}`}${network === null ? "" : ` @${network}`}`,
})

/**
 * The request for a plugin's function. Its key covers the outputs, so that a stored value is never decoded with another
 * signature.
 */
export const pluginRequest = (
  plugin: PluginFunction,
  data: string,
  blocksAgo: number,
  network: string | null,
): StateRequest => {
  const checksum = hash("sha256", JSON.stringify(plugin.outputs) + data, "base64url")
  return { ...stateRequest("call", plugin.name, checksum, blocksAgo, network), data, plugin }
}

/** The key that is stored among a block's answers if the function used the web for one of them. */
export const webKey = (name: string): string => `web ${name}`

/** Whether the network's own nodes answer a read or request. A batch waits for no other. */
export const isDirect = ({ network, plugin }: Pick<StateRequest, "network" | "plugin">): boolean =>
  network === null && plugin === undefined

export const isComputed = ({ plugin }: Pick<StateRequest, "plugin">): boolean => plugin !== undefined

/** Whether a read or request is for the monitor's own network. */
export const isOwn = ({ network }: Pick<StateRequest, "network">): boolean => network === null

export const isCall = ({ kind }: Pick<StateRequest, "kind">): boolean => kind === "view" || kind === "call"

/** Why a request has no answer. */
export interface Unread {
  /** Every node has dropped the state of the block. Otherwise a later attempt may succeed. */
  readonly isGone: boolean
  /** A node is busy, down or has not reached the block, so a later attempt is likely to succeed. */
  readonly isTemporary: boolean
  /** It exceeds a limit on gas or size at every node that has the state, so waiting cannot help. */
  readonly exceedsLimits: boolean
  readonly reason: string
  /** Set if the nodes are those of another network. */
  readonly network?: string
  /** Set if a plugin's function failed, and not the nodes. `reason` then names it. */
  readonly isOfFunction?: boolean
  readonly hasHung?: boolean
  /** Set while a web service of the function is down, and worth waiting for. */
  readonly isWebDown?: boolean
}

export const temporarily = (reason: string): Unread => ({
  isGone: false,
  isTemporary: true,
  exceedsLimits: false,
  reason,
})

export const functionFailure = (name: string, reason: string): Unread => ({
  ...temporarily(`function "${name}" failed: ${reason}`),
  isTemporary: false,
  isOfFunction: true,
})

/** Whether a wait may help. A call that exceeds limits is retried without one, because a URL may lead to several machines. */
export const mayChangeWithTime = ({ isGone, exceedsLimits }: Unread): boolean => !isGone && !exceedsLimits

/** The answers to requests, and why the others have none. The key of each request is in one of the two maps. */
export interface StateAnswers {
  /** Hex data, or null if the call reverted. */
  readonly answers: ReadonlyMap<string, string | null>
  readonly unread: ReadonlyMap<string, Unread>
}

export const joinStates = (parts: ReadonlyArray<StateAnswers>): StateAnswers => ({
  answers: new Map(parts.flatMap(({ answers }) => [...answers])),
  unread: new Map(parts.flatMap(({ unread }) => [...unread])),
})

export const allUnread = (requests: ReadonlyArray<StateRequest>, why: Unread): StateAnswers => ({
  answers: new Map(),
  unread: new Map(requests.map(({ key }) => [key, why])),
})
