import { Clock, Effect } from "effect"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"

/** The form in which a node is asked. */
export interface Traits {
  /** The most reads in a shared call; 0 if it runs none. */
  readonly maxShared: number
  /** Whether shared calls use a state override. Otherwise they are creations. */
  readonly overrides: boolean
  readonly byHash: boolean
}

/** How the block that a node's EVM sees relates to the header, where the two differ. */
export interface Convention {
  /** What the EVM adds to the number; null if its number is unrelated. */
  readonly offset: number | null
  readonly hasTime: boolean
}

/** What a node answers for a block that does not exist: an error, a zero, or the state of its head. */
export type OnUnknownBlock = "error" | "zero" | "head"

/** A refusal may have had another cause, so what was learned expires. */
const LEARNED_MS = 600_000

/** These two bound the memory for remembered reads. */
const MAX_READS = 20_000
const MAX_KEY = 500

const functionOf = ({ address, data }: StateRequest): string => address + data.slice(0, 10)

/** What is known about how one node reads state. */
export class Learned {
  readonly until: number
  traits: Traits = { maxShared: Number.POSITIVE_INFINITY, overrides: true, byHash: true }
  /** Whether it runs `witnessCall`. */
  hasWitness = true
  convention: Convention | null = null
  /** By method. */
  readonly onUnknownBlock = new Map<string, OnUnknownBlock>()
  /** Whether a shared call or witness has failed as in an outage, and no read has succeeded since. */
  hasFailed = false
  /** Whether it does not even have a plain `eth_call`. */
  lacksCalls = false
  readonly #alone = new Set<string>()
  readonly #reverting = new Set<string>()

  constructor(until: number) {
    this.until = until
  }

  /** Notes the answer that a read got alone, after it got none in a shared call. */
  retried(request: StateRequest, answer: string | null): void {
    const [set, key] = answer === null ? [this.#reverting, request.key] : [this.#alone, functionOf(request)]
    if (set.size < MAX_READS && key.length <= MAX_KEY) set.add(key)
  }

  worksOnlyAlone(request: StateRequest): boolean {
    return this.#alone.size > 0 && this.#alone.has(functionOf(request))
  }

  revertedAlone({ key }: StateRequest): boolean {
    return this.#reverting.has(key)
  }
}

const byNode = new WeakMap<RpcNode, Learned>()

export const learnedOf = (node: RpcNode): Effect.Effect<Learned> =>
  Effect.map(Clock.currentTimeMillis, (now) => {
    if (now >= (byNode.get(node)?.until ?? now)) byNode.set(node, new Learned(now + LEARNED_MS))
    return byNode.get(node)!
  })
