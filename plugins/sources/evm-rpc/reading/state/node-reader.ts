import { Clock, Effect, Result } from "effect"
import type { Answer, Call } from "../../rpc/client.ts"
import { isTooLarge, mayBeOutage, RpcFailure, wordsOf } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"
import { optionalQuantity } from "../../wire/values.ts"
import { blockByNumber, headerAt, lacks } from "../block-reads.ts"
import { type BlockId, BlockProof, type Singles } from "./block-proof.ts"
import { evmWord, HEAD, isZero, OUT_OF_GAS, sharedCall, singleAnswer, singleCall, blockCheckCall } from "./calls.ts"
import { type Learned, learnedOf, type Traits } from "./learned.ts"
import { exceedsLimit, mayConcernCall, mayRefuseHashes, mayRefuseSharing, refusesHashes } from "./refusals.ts"
import { divide, GOES_ALONE, isSlot, type SharedOutput, sharedOutput } from "./shared-call.ts"

/** The answer to each request, by its key. */
export type NodeAnswers = Map<string, Result.Result<string | null, RpcFailure>>

/** The block to read. With `orLater`, an answer from the node's head counts too. */
export type ReadBlock = BlockId & {
  readonly orLater?: boolean
  /** Set together with `orLater` to ask for the node's head, so that one header serves reads for any length of time. */
  readonly atLatest?: boolean
  /** The reads that are known to revert alone, so that their revert in a shared call needs no proof. */
  readonly reverted?: ReadonlySet<StateRequest>
}

type Requests = ReadonlyArray<StateRequest>
type Output = Result.Result<SharedOutput, RpcFailure>

/**
 * How often a read by hash must fail, or a retry by number must help or not help, before that is believed. Once may be
 * a node that was down or late.
 */
const CONVINCING = 2

const sortOf = (request: StateRequest, word: string): string => `${request.kind}${isZero(request, word) ? " 0" : ""}`

/** Reads from one node: in one request, or in as many as its limits need. */
export const readOnNode = Effect.fnUntraced(function* (
  node: RpcNode,
  block: ReadBlock,
  requests: Requests,
): Effect.fn.Return<NodeAnswers> {
  const learned = yield* learnedOf(node)
  const known = learned.traits
  const attempt = new Attempt(node, block, learned, known)
  yield* attempt.run(requests)
  const { answers } = attempt
  const traits =
    (known.byHash && !block.atLatest ? yield* retryByNumber(node, block, learned, requests, answers) : null) ??
    attempt.traits
  if (answers.values().every(Result.isSuccess)) {
    if (traits !== known) learned.traits = traits
    learned.hasFailed = false
  }
  if (attempt.mayBeMisled) learned.doubtTraits(yield* Clock.currentTimeMillis)
  return answers
})

/**
 * Replaces failures that may be refusals of the block's hash. Nodes refuse it in many words, and some only for some
 * methods. Returns the traits to keep, if the node is to be asked by number from now on.
 */
const retryByNumber = Effect.fnUntraced(function* (
  node: RpcNode,
  block: ReadBlock,
  learned: Learned,
  requests: Requests,
  answers: NodeAnswers,
) {
  for (const { key, kind } of requests) if (Result.isSuccess(answers.get(key)!)) learned.takesHashes.add(kind)
  const refused = new Map<StateRequest, RpcFailure>()
  for (const request of requests) {
    const answer = answers.get(request.key)!
    const isOpen = !learned.takesHashes.has(request.kind) && learned.byNumberScore > -CONVINCING
    if (Result.isFailure(answer) && (refusesHashes(answer.failure) || (isOpen && mayRefuseHashes(answer.failure))))
      refused.set(request, answer.failure)
  }
  const isClear = refused.values().every(refusesHashes)
  // A read with `orLater` may have a source of its own, and would end with the first failure.
  const mayWait = !isClear && block.orLater !== true
  if (refused.size === 0 || (mayWait && ++learned.hashFailures < CONVINCING)) return null
  const attempt = new Attempt(node, block, learned, { ...learned.traits, byHash: false })
  yield* attempt.run([...refused.keys()])
  let isSame = true
  for (const [{ key }, failure] of refused) {
    const answer = attempt.answers.get(key)!
    isSame &&= Result.isFailure(answer) && wordsOf(answer.failure) === wordsOf(failure)
    if (Result.isSuccess(answer) || refusesHashes(failure)) answers.set(key, answer)
  }
  if (isSame) learned.byNumberScore--
  if (!attempt.answers.values().every(Result.isSuccess)) return null
  learned.byNumberScore = Math.max(0, learned.byNumberScore) + 1
  return learned.byNumberScore >= CONVINCING || isClear ? attempt.traits : null
})

class Attempt {
  readonly answers: NodeAnswers = new Map()
  traits: Traits
  /** Whether a form was given up for a reason that may pass. */
  mayBeMisled = false
  readonly #node: RpcNode
  readonly #block: ReadBlock
  readonly #learned: Learned
  readonly #proof: BlockProof
  /** Reads that go alone. True if a shared call gave them their full gas, but no value. */
  readonly #alone = new Map<StateRequest, boolean>()
  /** The balances and code that a shared call has read. */
  readonly #readWithViews = new Set<StateRequest>()
  #hasBlockCheck: boolean
  /** After a refusal only one shared call is sent, until its form is accepted. */
  #isRefused = false
  /** Whether the node was seen to answer a single read. */
  #isUp = false

  constructor(node: RpcNode, block: ReadBlock, learned: Learned, traits: Traits) {
    this.#node = node
    this.#block = block
    this.#learned = learned
    this.#proof = new BlockProof(node, block, learned, traits.byHash)
    this.#hasBlockCheck = learned.hasBlockCheck && block.orLater !== true
    this.traits = traits
  }

  /**
   * Answers the requests in rounds. Each round answers a read, takes one out of the shared calls, or moves on to a
   * simpler form.
   */
  readonly run = Effect.fnUntraced(function* (this: Attempt, requests: Requests) {
    for (let open = requests; open.length > 0; open = open.filter(({ key }) => !this.answers.has(key))) {
      const round = yield* Effect.result(this.#round(open))
      if (Result.isFailure(round)) this.#fail(open, round.failure)
    }
    const doubted = this.#doubted(requests)
    if (doubted.length === 0) return
    const checked = yield* Effect.result(this.#proof.checkState(doubted[0]!))
    if (Result.isFailure(checked)) for (const { key } of doubted) this.answers.set(key, Result.fail(checked.failure))
  })

  /** The reads whose answers would be the same if the node had pruned the block without saying so. */
  #doubted(requests: Requests): Requests {
    const valueOf = ({ key }: StateRequest) => Result.getOrNull(this.answers.get(key)!)
    const byKind = Map.groupBy(requests.filter(valueOf), (one) => (this.#readWithViews.has(one) ? "view" : one.kind))
    if (byKind.has("balance") || this.#block.orLater === true) return []
    // Functions often return zero, so that is worth a request only for old blocks at such nodes.
    const doubtsCalls = !this.traits.overrides && this.#block.number !== this.#node.head
    const isEmpty = (one: StateRequest) =>
      isCall(one) && !doubtsCalls ? valueOf(one) === "0x" : /^0x0*$/.test(valueOf(one)!)
    return [...byKind.values()].filter((same) => same.every(isEmpty)).flat()
  }

  #mayShare(request: StateRequest): boolean {
    // With `orLater`, its own method might answer for another block, and so could not confirm it. Slots rarely change.
    const mayDiffer = this.#block.orLater === true && !isSlot(request)
    if (!isCall(request) && (mayDiffer || this.#learned.lacksCalls)) return false
    return !this.#alone.has(request) && !this.#learned.worksOnlyAlone(request)
  }

  readonly #round = Effect.fnUntraced(function* (this: Attempt, open: Requests) {
    const { at } = this.#proof
    const { overrides } = this.traits
    const { groups: all, singles } = divide(open, this.traits, (request) => this.#mayShare(request))
    const groups = all.slice(0, this.#isRefused ? 1 : undefined)
    // Single reads do not tell their block. The calls around them do, also if the node advances meanwhile.
    const around = singles.length === 0 || this.#block.orLater ? [] : [this.#hasBlockCheck ? blockCheckCall(at) : HEAD]
    const needsHead = singles.length > 0 && this.#hasBlockCheck && this.#proof.answersFromHead
    const compared = overrides ? [] : this.#learned.toCompare(groups.flat())
    const alone = [...singles, ...compared].map((one) => singleCall(one, at))
    const [before, inner, after] = yield* this.#send(
      around,
      [...groups.map((group) => sharedCall(group, at, overrides)), ...alone],
      needsHead ? [...around, HEAD] : around,
    )
    const ofHead = needsHead ? [after.pop()!] : this.#hasBlockCheck ? [] : [...before, ...after]
    const outputs = groups.map((_, i) => this.#outputOf(inner[i]!))
    const blockChecks = this.#hasBlockCheck ? [...before, ...after].map((answer) => this.#outputOf(answer)) : []
    const read = yield* Effect.forEach(singles, (one, i) =>
      Effect.result(this.#readSingle(one, inner[groups.length + i]!)),
    )
    const answered = new Map(read.flatMap((one, i) => (Result.isSuccess(one) ? [[singles[i]!, one.success]] : [])))
    const failed = groups[outputs.findIndex(Result.isFailure)]
    const ofShared = yield* this.#refusalIn(outputs, failed?.find(isCall) ?? failed?.[0], false)
    const ofBlockCheck = yield* this.#refusalIn(blockChecks, singles[0], answered.size > 0)
    // After a refusal, what failed is asked again.
    const isRefused = ofShared !== null || ofBlockCheck !== null

    this.#compare(groups, outputs, new Map(compared.map((one, i) => [one, inner[groups.length + singles.length + i]!])))
    const words = new Map<StateRequest, string>()
    for (const [i, output] of outputs.entries())
      if (Result.isSuccess(output)) yield* this.#keepShared(groups[i]!, output.success, words)
      else if (ofShared === null) this.#fail(groups[i]!, output.failure)
    yield* this.#keepWords(words)
    for (const [i, one] of read.entries())
      if (Result.isFailure(one) && !isRefused) this.#fail([singles[i]!], one.failure)
    if (answered.size > 0 && ofBlockCheck === null) {
      const heads = ofHead.map((answer) => optionalQuantity(Result.getOrNull(answer)))
      const kept = yield* Effect.result(this.#keepSingles(answered, blockChecks, heads))
      if (Result.isFailure(kept)) this.#fail([...answered.keys()], kept.failure)
    }

    // A form is given up only at the second refusal in a row.
    if (this.#isRefused && ofShared !== null) this.#simplify(ofShared, groups[0]!)
    else if (this.#isRefused && ofBlockCheck !== null) this.#hasBlockCheck = false
    this.#isRefused = isRefused
  })

  /**
   * The failure of shared calls or block checks, if another form may help. In an outage none does.
   *
   * @param request is read alone to tell the two apart
   */
  readonly #refusalIn = Effect.fnUntraced(function* (
    this: Attempt,
    outputs: ReadonlyArray<Output>,
    request: StateRequest | undefined,
    isAnswered: boolean,
  ) {
    const learned = this.#learned
    const failure = outputs.filter(Result.isFailure).find((one) => mayConcernCall(one.failure))?.failure
    if (failure === undefined || request === undefined) return null
    if (this.#isUp || isAnswered || mayRefuseSharing(failure)) return failure
    const isFirst = isCall(request) && !learned.hasFailed && failure.kind !== "unsupported"
    learned.hasFailed = true
    if (isFirst || (learned.lacksCalls && isCall(request))) return null
    const single = yield* Effect.result(this.#node.client.call(singleCall(request, this.#proof.at)))
    if (Result.isFailure(single) && refusesHashes(single.failure)) return yield* single.failure
    learned.lacksCalls ||= isCall(request) && Result.isFailure(single) && single.failure.kind === "unsupported"
    this.#isUp = Result.isSuccess(single)
    return this.#isUp ? failure : null
  })

  #simplify(refusal: RpcFailure, group: Requests): void {
    const { traits } = this
    const isOverLimit = isTooLarge(refusal) || exceedsLimit(refusal)
    this.mayBeMisled ||= mayBeOutage(refusal)
    if (isSlot(group[0]!)) this.traits = { ...traits, maxSlots: isOverLimit ? group.length >> 2 : 0 }
    else if (traits.overrides && !isOverLimit) this.traits = { ...traits, overrides: false }
    else this.traits = { ...traits, maxShared: group.length >> 2 }
  }

  /** Sends three lists of calls in their order. Answers by number count only if that number has the wanted hash. */
  readonly #send = Effect.fnUntraced(function* (
    this: Attempt,
    before: ReadonlyArray<Call>,
    inner: ReadonlyArray<Call>,
    after: ReadonlyArray<Call>,
  ) {
    const { client } = this.#node
    const { number, hash } = this.#block
    const header = this.traits.byHash || this.#block.atLatest ? [] : [blockByNumber(number)]
    const stages = [[...header, ...before], inner, [...after, ...header]]
    // Without batches, calls of one method are sent at the same time.
    const answers = yield* Effect.forEach(client.batchSize > 1 ? [stages.flat()] : stages, client.batch).pipe(
      Effect.map((parts) => parts.flat()),
      Effect.catch((failure) => Effect.succeed(stages.flat().map((): Answer => Result.fail(failure)))),
    )
    const headers = header.length === 0 ? [] : [answers.shift()!, answers.pop()!]
    if (answers.some(Result.isSuccess))
      for (const answer of headers)
        if ((yield* headerAt(this.#node, answer, number))?.hash !== hash) return yield* lacks(this.#node, number)
    return [answers.splice(0, before.length), answers.splice(0, inner.length), answers] as const
  })

  #outputOf(answer: Answer): Output {
    return Result.flatMap(answer, (result) => {
      const output = sharedOutput(result)
      return output === undefined
        ? Result.fail(this.#node.client.failure("refused", "eth_call: the node did not run the code that it was sent"))
        : Result.succeed(output)
    })
  }

  #fail(requests: Requests, failure: RpcFailure): void {
    for (const { key } of requests) if (!this.answers.has(key)) this.answers.set(key, Result.fail(failure))
  }

  /** Notes whether shared calls gave the same values as these plain calls. A read without a value is tried alone anyway. */
  #compare(groups: ReadonlyArray<Requests>, outputs: ReadonlyArray<Output>, plain: ReadonlyMap<StateRequest, Answer>) {
    if (plain.size === 0) return
    for (const [i, group] of groups.entries())
      for (const [j, request] of group.entries()) {
        const [shared, alone] = [Result.getOrNull(outputs[i]!)?.answers[j], plain.get(request)]
        if (typeof shared === "string" && alone !== undefined && Result.isSuccess(alone))
          this.#learned.compared(request, shared === String(alone.success).toLowerCase())
      }
  }

  /**
   * Takes the answers of one shared call, and marks the reads that must be made alone. `words` gets the answers of the
   * reads that are no calls, which do not count yet.
   */
  readonly #keepShared = Effect.fnUntraced(function* (
    this: Attempt,
    group: Requests,
    output: SharedOutput,
    words: Map<StateRequest, string>,
  ) {
    if (this.#block.orLater !== true) yield* this.#proof.verifyBlock(output.blockCheck)
    this.#learned.lacksCalls = false
    const answers = output.answers.slice(0, group.length)
    if (answers.length === 0) for (const request of group) this.#alone.set(request, false)
    for (const [i, answer] of answers.entries()) {
      const request = group[i]!
      if (!isCall(request)) {
        // A slot has no word if the node has ignored the override of its contract.
        const word = isSlot(request) ? evmWord(answer) : answer
        if (typeof word === "string") words.set(request, word)
        else this.#alone.set(request, true)
        continue
      }
      // A contract can tell a shared call from a plain one. That of a creation has another sender, so it is never trusted.
      const hasReverted = () => this.#learned.revertedAlone(request) || this.#block.reverted?.has(request) === true
      const isTrusted = answer !== null || (this.traits.overrides && hasReverted())
      if (answer === GOES_ALONE || !isTrusted) this.#alone.set(request, true)
      else if (!this.#learned.worksOnlyAlone(request)) this.answers.set(request.key, Result.succeed(answer))
    }
  })

  /**
   * Keeps the balances, code and slots of shared calls, once their own methods have agreed on one value of each sort.
   * On some chains they do not: Hedera's EVM counts balances in another unit.
   */
  readonly #keepWords = Effect.fnUntraced(function* (this: Attempt, words: ReadonlyMap<StateRequest, string>) {
    const learned = this.#learned
    const sorts = Map.groupBy(words, ([request, word]) => sortOf(request, word))
    const fresh = [...sorts].flatMap(([sort, [first]]) => (learned.agreeing.has(sort) ? [] : [first!]))
    const calls = fresh.map(([request]) => singleCall(request, this.#proof.at))
    const [, plain] = calls.length === 0 ? [[], []] : yield* this.#send([], calls, [])
    for (const [i, [request, word]] of fresh.entries()) {
      const own = yield* Effect.result(this.#readSingle(request, plain[i]!))
      if (Result.isFailure(own))
        this.#fail(
          sorts.get(sortOf(request, word))!.map(([one]) => one),
          own.failure,
        )
      else if (own.success === word) learned.agreeing.add(sortOf(request, word))
      else {
        learned.compared(request, false)
        this.mayBeMisled = true
      }
    }
    for (const [request, word] of words) {
      if (this.answers.has(request.key) || learned.worksOnlyAlone(request)) continue
      // Only a slot with a value shows that an override of the code leaves the storage as it is.
      if (isSlot(request) && !learned.agreeing.has("storage")) this.#alone.set(request, false)
      else {
        this.answers.set(request.key, Result.succeed(word))
        if (!isSlot(request)) this.#readWithViews.add(request)
      }
    }
  })

  readonly #keepSingles = Effect.fnUntraced(function* (
    this: Attempt,
    singles: Singles,
    blockChecks: ReadonlyArray<Output>,
    heads: ReadonlyArray<number | null>,
  ) {
    if (blockChecks.length > 0) {
      for (const output of blockChecks) yield* this.#proof.verifyBlock((yield* Effect.fromResult(output)).blockCheck)
      for (const [request, failure] of yield* this.#proof.unconfirmed(singles, heads[0])) this.#fail([request], failure)
    } else if (this.#block.orLater !== true) {
      this.#learned.hasBlockCheck = false
      const isHead = heads.every((head) => head === this.#block.number)
      for (const [request, failure] of yield* this.#proof.unproven(singles, isHead)) this.#fail([request], failure)
    }
    for (const [request, answer] of singles) {
      if (this.answers.has(request.key)) continue
      this.answers.set(request.key, Result.succeed(answer))
      if (this.#alone.get(request) === true) this.#learned.retried(request, answer)
    }
  })

  #readSingle(request: StateRequest, answer: Answer): Effect.Effect<string | null, RpcFailure> {
    const { client } = this.#node
    return Effect.flatMap(Effect.fromResult(answer), (result) => {
      // Besu answers null for a block whose state it lacks.
      if (result === null)
        return Effect.fail(client.failure("missing", `it has no state of block ${this.#block.number}`))
      if (result !== OUT_OF_GAS) return client.read(() => singleAnswer(request, result))
      // As a failure, an endless loop would let any contract turn its events into dead letters.
      if (this.#alone.get(request) === true) return Effect.succeed(null)
      // The limit is the node's own, so another node may have a value.
      const failure = client.failure(
        "refused",
        `a call of ${request.address} needs more gas than the node allows; add a node with a higher limit to urls`,
      )
      return Effect.fail(new RpcFailure({ ...failure, shown: "over-limit" }))
    })
  }
}
