import { Clock, Effect, Result } from "effect"
import { blockByNumber, headerAt, lacks } from "../block-reads.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { toQuantity } from "../../wire/values.ts"
import { OUT_OF_GAS, sharedCall, singleAnswer, singleCall } from "./calls.ts"
import { mayRefuseHashes, mayRefuseSharing } from "./refusals.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import { canShare, findOutput, sharedAnswers, sharedGroups, TOO_LARGE } from "./shared-call.ts"

export type BlockId = Pick<Header, "number" | "hash">

/** The answer to each request, by its key. */
export type NodeAnswers = Map<string, Result.Result<string | null, RpcFailure>>

/** What a node accepts. */
interface Traits {
  /** The most reads in a shared call; 0 if it runs none. */
  readonly maxShared: number
  readonly byHash: boolean
}

const BEST: Traits = { maxShared: Number.POSITIVE_INFINITY, byHash: true }

/** A refusal may have had another cause, so what was learned expires. */
const LEARNED_MS = 600_000

const learnedByNode = new WeakMap<RpcNode, Traits & { readonly until: number }>()

/** Reads from one node: in one request, or in as many as its limits need. */
export const readOnNode = Effect.fnUntraced(function* (
  node: RpcNode,
  block: BlockId,
  requests: ReadonlyArray<StateRequest>,
): Effect.fn.Return<NodeAnswers, RpcFailure> {
  const now = yield* Clock.currentTimeMillis
  const learned = learnedByNode.get(node)
  const known = learned !== undefined && now < learned.until ? learned : BEST
  let attempt = new Attempt(node, block, known)
  yield* attempt.run(requests)
  if (known.byHash && attempt.answers.values().every((one) => Result.isFailure(one) && mayRefuseHashes(one.failure))) {
    attempt = new Attempt(node, block, { ...known, byHash: false })
    yield* attempt.run(requests)
  }
  const { answers, traits } = attempt
  if (traits !== known && answers.values().every(Result.isSuccess))
    learnedByNode.set(node, { ...traits, until: now + LEARNED_MS })
  return answers
})

class Attempt {
  readonly answers: NodeAnswers = new Map()
  traits: Traits
  readonly #node: RpcNode
  readonly #block: BlockId
  /** Reads that need more gas or room than they got in a shared call. */
  readonly #alone = new Set<StateRequest>()

  constructor(node: RpcNode, block: BlockId, traits: Traits) {
    this.#node = node
    this.#block = block
    this.traits = traits
  }

  /** Each round answers a read, takes one out of the shared calls, or makes them smaller. */
  readonly run = Effect.fnUntraced(function* (this: Attempt, requests: ReadonlyArray<StateRequest>) {
    const at = this.traits.byHash ? { blockHash: this.#block.hash } : toQuantity(this.#block.number)
    for (let open = requests; open.length > 0; open = open.filter(({ key }) => !this.answers.has(key))) {
      const { maxShared } = this.traits
      const shares = (request: StateRequest) => maxShared > 0 && canShare(request) && !this.#alone.has(request)
      const groups = sharedGroups(open.filter(shares), maxShared)
      const singles = open.filter((request) => !shares(request))
      const answers = yield* this.#send([
        ...groups.map((group) => sharedCall(group, at)),
        ...singles.map((request) => singleCall(request, at)),
      ])
      for (const [i, group] of groups.entries()) this.#keepShared(group, answers[i]!)
      for (const [i, request] of singles.entries())
        this.answers.set(request.key, yield* Effect.result(this.#readSingle(request, answers[groups.length + i]!)))
    }
  })

  /** Answers by number count only if that number has the wanted hash before and after them. */
  readonly #send = Effect.fnUntraced(function* (this: Attempt, calls: ReadonlyArray<Call>) {
    const { client } = this.#node
    if (this.traits.byHash) return yield* client.batch(calls)
    const { number, hash } = this.#block
    const answers = yield* client.batch([blockByNumber(number), ...calls, blockByNumber(number)])
    for (const answer of [answers[0]!, answers.at(-1)!])
      if ((yield* headerAt(this.#node, answer, number))?.hash !== hash) return yield* lacks(this.#node, number)
    return answers.slice(1, -1)
  })

  #keepShared(group: ReadonlyArray<StateRequest>, answer: Answer): void {
    if (Result.isFailure(answer) && !mayRefuseSharing(answer.failure)) {
      for (const { key } of group) this.answers.set(key, Result.fail(answer.failure))
      return
    }
    const output = Result.isSuccess(answer) ? findOutput(answer.success) : undefined
    if (output === undefined) {
      this.traits = { ...this.traits, maxShared: Math.min(this.traits.maxShared, group.length >> 2) }
      return
    }
    const answers = sharedAnswers(output).slice(0, group.length)
    if (answers.length === 0) for (const request of group) this.#alone.add(request)
    for (const [i, one] of answers.entries())
      if (one === TOO_LARGE) this.#alone.add(group[i]!)
      else this.answers.set(group[i]!.key, Result.succeed(one))
  }

  #readSingle(request: StateRequest, answer: Answer): Effect.Effect<string | null, RpcFailure> {
    const { client } = this.#node
    return Effect.flatMap(Effect.fromResult(answer), (result) =>
      // The limit is the node's own, so another node may have a value.
      result === OUT_OF_GAS
        ? client.failure(
            "refused",
            `a call of ${request.address} needs more gas than the node allows; add a node with a higher limit to urls`,
          )
        : client.read(() => singleAnswer(request, result)),
    )
  }
}
