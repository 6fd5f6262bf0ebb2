import { Clock, Effect } from "effect"
import type { RpcNode } from "../../rpc/nodes.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"

/** The form in which a node is asked. */
export interface Traits {
  /** The most reads in a shared call; 0 if it runs none. */
  readonly maxShared: number
  /** The most slots in a shared call. They need state overrides. */
  readonly maxSlots: number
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

/** How long what was learned about a node is kept. It expires because a refusal may have had another cause. */
const LEARNED_MS = 600_000

/** How long a dearer form is used if a node in trouble could have led to it too. That doubles each time. */
const PROVISIONAL_MS = 20_000

const BEST_FORM = { maxShared: Infinity, maxSlots: Infinity, overrides: true }

/** How many reads are remembered. Together with `MAX_KEY`, it bounds their memory. */
const MAX_READS = 20_000
const MAX_KEY = 500

/** At how many contracts a function is compared with a plain call. Many members must not cost a call each. */
const COMPARED = 3

/** The four bytes of the function that a read calls, or the kind of a read that is no call. */
const selectorOf = (request: StateRequest): string => (isCall(request) ? request.data.slice(0, 10) : request.kind)

const functionOf = (request: StateRequest): string => request.address + selectorOf(request)

/** What is known about how one node reads state. */
export class Learned {
  readonly until: number
  traits: Traits = { ...BEST_FORM, byHash: true }
  /** When the best form is tried again. */
  #retryAt = Infinity
  #retries = 0
  /** Whether the node runs `blockCheckCall`. */
  hasBlockCheck = true
  convention: Convention | null = null
  /** What the node answers for a block that does not exist, by method. */
  readonly onUnknownBlock = new Map<string, OnUnknownBlock>()
  /** By method: the oldest block at which its answers were compared with the EVM's. */
  readonly comparedAt = new Map<string, number>()
  /** Whether a shared call or block check has failed as in an outage, and no read has succeeded since. */
  hasFailed = false
  /** Whether the node does not even have a plain `eth_call`. */
  lacksCalls = false
  /** The kinds of read that the node has answered for a block hash. */
  readonly takesHashes = new Set<StateRequest["kind"]>()
  /** How often the kinds of read outside `takesHashes` have failed for a block hash. */
  hashFailures = 0
  /** Rises when a retry by block number succeeds, and falls when it fails with the same error as by hash. */
  byNumberScore = 0
  /** The sorts of value, such as a balance that is not zero, for which a shared call gave what their own method gave. */
  readonly agreeing = new Set<string>()
  /** By selector: the contracts at which a creation gave what a plain call gave. Null if one gave something else. */
  readonly #compared = new Map<string, Set<string> | null>()
  readonly #alone = new Set<string>()
  readonly #reverting = new Set<string>()

  constructor(until: number) {
    this.until = until
  }

  doubtTraits(now: number): void {
    if (this.#retryAt === Infinity) this.#retryAt = now + PROVISIONAL_MS * 2 ** this.#retries++
  }

  expireDoubtedTraits(now: number): void {
    if (now < this.#retryAt) return
    this.#retryAt = Infinity
    this.traits = { ...this.traits, ...BEST_FORM }
    this.#compared.clear()
  }

  /** Notes the answer that a read got alone, after it got none in a shared call. */
  retried(request: StateRequest, answer: string | null): void {
    const [set, key] = answer === null ? [this.#reverting, request.key] : [this.#alone, functionOf(request)]
    if (set.size < MAX_READS && key.length <= MAX_KEY) set.add(key)
  }

  /** Those of the reads that are also to be made alone, because a creation is another sender than a plain call has. */
  toCompare(requests: ReadonlyArray<StateRequest>): ReadonlyArray<StateRequest> {
    return [...Map.groupBy(requests.filter(isCall), selectorOf)].flatMap(([selector, same]) => {
      const known = this.#compared.get(selector)
      const fresh = new Map(same.filter(({ address }) => !known?.has(address)).map((one) => [one.address, one]))
      return [...fresh.values()].slice(0, Math.max(0, COMPARED - (known?.size ?? 0)))
    })
  }

  compared(request: StateRequest, isSame: boolean): void {
    const known = this.#compared.get(selectorOf(request))
    if (known !== null)
      this.#compared.set(selectorOf(request), isSame ? (known ?? new Set()).add(request.address) : null)
  }

  worksOnlyAlone(request: StateRequest): boolean {
    if (this.#compared.size > 0 && this.#compared.get(selectorOf(request)) === null) return true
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
    const learned = byNode.get(node)!
    learned.expireDoubtedTraits(now)
    return learned
  })
