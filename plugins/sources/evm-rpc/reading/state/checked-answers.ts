/*
 * Collects the answers to reads of state at one node and block, and decides which replies can be believed. A wrong value
 * could cause or hide a match, so a doubtful reply is asked for again in another way, or becomes a failure.
 *
 * A *shared* call is one `eth_call` that makes many reads, and a *single* read is a JSON-RPC call of its own. Every reply must
 * be of the wanted block (block-proof.ts). Beyond that:
 *
 *   the reply                             what happens
 *   a function reverts in a shared call   it is called again alone, because a contract can tell a shared call from a plain one
 *   a shared balance, code or slot        it counts once its own method, such as `eth_getBalance`, has agreed on one such value
 *   all values of a kind are empty        the node must also give a balance, or it may have pruned the block without saying so
 *
 * For example, a node's first shared call reads 200 balances, of which 50 are zero. One zero and one other balance are read
 * again with `eth_getBalance`. If both agree, all 200 count, and later shared balances need no such check. If one differs, as
 * on Hedera, whose EVM counts in another unit, all 200 stay open, and the next round reads them alone.
 */
import { Effect, Result } from "effect"
import type { Answer } from "../../rpc/client.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"
import type { Singles } from "./block-proof.ts"
import { evmWord, isZero, OUT_OF_GAS, singleAnswer, singleCall } from "./calls.ts"
import type { Learned } from "./learned.ts"
import { type Replies, type Requests, type Round, sendAtBlock, type Target } from "./round.ts"
import { GOES_ALONE, isSlot, type SharedOutput } from "./shared-call.ts"

/** The answer to each request, by its key. A value of null means that the call has reverted. */
export type NodeAnswers = Map<string, Result.Result<string | null, RpcFailure>>

/** The 32-byte values that shared calls gave for balances, code and slots, before they are confirmed. */
type Words = Map<StateRequest, string>

/**
 * Why a read must be made alone:
 *
 * - `no-value`: a shared call gave it its full gas, but got no value.
 * - `unconfirmed`: the shared call has not run it, or its value cannot be confirmed.
 */
type AloneReason = "no-value" | "unconfirmed"

/** The sort of a value, such as `balance`, or `balance 0` for a zero. Zeros agree in any unit, so they count apart. */
const sortOf = (request: StateRequest, word: string): string =>
  isZero(request, word) ? `${request.kind} 0` : request.kind

/** The answers of one attempt. A request that is not in `answers` is still open. */
export class CheckedAnswers {
  readonly answers: NodeAnswers = new Map()
  /** Whether a shared balance, code or slot has differed from what its own method gave. */
  hasSeenMismatch = false
  readonly #target: Target
  /** What is known about the node. It outlasts the attempt. */
  readonly #learned: Learned
  readonly #aloneReasons = new Map<StateRequest, AloneReason>()
  /** The balances and code whose values come from a shared call. */
  readonly #sharedAccountReads = new Set<StateRequest>()

  constructor(target: Target, learned: Learned) {
    this.#target = target
    this.#learned = learned
  }

  /** Whether an earlier round has shown that this read cannot be part of a shared call. */
  mustGoAlone(request: StateRequest): boolean {
    return this.#aloneReasons.has(request)
  }

  /** Fails those of the requests that are still open. */
  fail(requests: Requests, failure: RpcFailure): void {
    for (const { key } of requests) {
      if (!this.answers.has(key)) this.answers.set(key, Result.fail(failure))
    }
  }

  /** Keeps the answers of a round's shared calls. The reads of a failed call fail too, unless they will be sent again. */
  readonly keepGroups = Effect.fnUntraced(function* (
    this: CheckedAnswers,
    round: Round,
    replies: Replies,
    willResendFailed: boolean,
  ) {
    this.#compareWithPlainCalls(round, replies)
    const words: Words = new Map()
    for (const [i, group] of round.groups.entries()) {
      const reply = replies.groups[i]!
      if (Result.isSuccess(reply)) yield* this.#keepGroup(group, reply.success, round.overrides, words)
      else if (!willResendFailed) this.fail(group, reply.failure)
    }
    yield* this.#confirmNewSorts(words)
    this.#keepConfirmedWords(words)
  })

  /** Notes whether functions gave the same value shared and alone. One that differs works only alone from then on. */
  #compareWithPlainCalls({ groups }: Round, replies: Replies): void {
    if (replies.compared.size === 0) return
    for (const [groupIndex, group] of groups.entries()) {
      const output = Result.getOrNull(replies.groups[groupIndex]!)
      for (const [readIndex, request] of group.entries()) {
        const sharedValue = output?.answers[readIndex]
        const plain = replies.compared.get(request)
        // A read that got no value in the shared call is tried alone anyway.
        if (typeof sharedValue !== "string" || plain === undefined || Result.isFailure(plain)) continue
        const plainValue = String(plain.success).toLowerCase()
        this.#learned.compared(request, sharedValue === plainValue)
      }
    }
  }

  /** Keeps the results of the functions in one shared call, and adds its other values to `words`. */
  readonly #keepGroup = Effect.fnUntraced(function* (
    this: CheckedAnswers,
    group: Requests,
    output: SharedOutput,
    overrides: boolean,
    words: Words,
  ) {
    const { block, proof } = this.#target
    if (block.orLater !== true) yield* proof.verifyBlock(output.blockCheck)
    this.#learned.lacksCalls = false

    // The output may end early. The other reads then stay open, and go alone if not even one was answered.
    const values = output.answers.slice(0, group.length)
    if (values.length === 0) {
      for (const request of group) this.#aloneReasons.set(request, "unconfirmed")
    }
    for (const [i, value] of values.entries()) {
      const request = group[i]!
      if (isCall(request)) {
        this.#keepFunctionResult(request, value, overrides)
        continue
      }
      // A slot has no word if the node has ignored the override of its contract.
      const word = isSlot(request) ? evmWord(value) : value
      if (typeof word === "string") words.set(request, word)
      else this.#aloneReasons.set(request, "no-value")
    }
  })

  #keepFunctionResult(request: StateRequest, value: SharedOutput["answers"][number], overrides: boolean): void {
    const isDoubtfulRevert = value === null && !this.#isRevertExpected(request, overrides)
    if (value === GOES_ALONE || isDoubtfulRevert) this.#aloneReasons.set(request, "no-value")
    else if (!this.#learned.worksOnlyAlone(request)) this.answers.set(request.key, Result.succeed(value))
  }

  /**
   * Whether a revert in a shared call can be believed, because the same read has reverted alone before. Without a state
   * override it never can: the shared call is then a contract creation, in which the function sees another `msg.sender`.
   */
  #isRevertExpected(request: StateRequest, overrides: boolean): boolean {
    if (!overrides) return false
    return this.#learned.revertedAlone(request) || this.#target.block.reverted?.has(request) === true
  }

  /** Reads one value of each sort that the node has not confirmed yet with its own method, and compares the two. */
  readonly #confirmNewSorts = Effect.fnUntraced(function* (this: CheckedAnswers, words: Words) {
    const learned = this.#learned
    const requestsBySort = Map.groupBy(words.keys(), (request) => sortOf(request, words.get(request)!))
    const newSorts = [...requestsBySort].filter(([sort]) => !learned.agreeing.has(sort))
    if (newSorts.length === 0) return

    const calls = newSorts.map(([, requests]) => singleCall(requests[0]!, this.#target.proof.at))
    const { reads: replies } = yield* sendAtBlock(this.#target, { before: [], reads: calls, after: [] })
    for (const [i, [sort, requests]] of newSorts.entries()) {
      const tested = requests[0]!
      const plain = yield* Effect.result(this.#decodeSingle(tested, replies[i]!))
      if (Result.isFailure(plain)) {
        this.fail(requests, plain.failure)
      } else if (plain.success === words.get(tested)) {
        learned.agreeing.add(sort)
      } else {
        // From now on, every read of this kind works only alone.
        learned.compared(tested, false)
        this.hasSeenMismatch = true
      }
    }
  })

  #keepConfirmedWords(words: Words): void {
    const learned = this.#learned
    for (const [request, word] of words) {
      if (this.answers.has(request.key) || learned.worksOnlyAlone(request)) continue
      // Slots are read by overriding their contract's code. Only a slot that is not zero shows that the node keeps the
      // contract's storage when it does that.
      if (isSlot(request) && !learned.agreeing.has("storage")) {
        this.#aloneReasons.set(request, "unconfirmed")
        continue
      }
      this.answers.set(request.key, Result.succeed(word))
      if (!isSlot(request)) this.#sharedAccountReads.add(request)
    }
  }

  /** Decodes the replies to single reads. Their values count only after `keepSingles`. */
  readonly decodeSingles = Effect.fnUntraced(function* (
    this: CheckedAnswers,
    requests: Requests,
    replies: ReadonlyArray<Answer>,
  ) {
    const values = new Map<StateRequest, string | null>()
    const failures: Array<{ readonly request: StateRequest; readonly failure: RpcFailure }> = []
    for (const [i, request] of requests.entries()) {
      const decoded = yield* Effect.result(this.#decodeSingle(request, replies[i]!))
      if (Result.isSuccess(decoded)) values.set(request, decoded.success)
      else failures.push({ request, failure: decoded.failure })
    }
    return { values, failures }
  })

  #decodeSingle(request: StateRequest, reply: Answer): Effect.Effect<string | null, RpcFailure> {
    const { node, block } = this.#target
    const { client } = node
    return Effect.flatMap(Effect.fromResult(reply), (result) => {
      // Besu answers null for a block whose state it lacks.
      if (result === null) return Effect.fail(client.failure("missing", `it has no state of block ${block.number}`))
      if (result !== OUT_OF_GAS) return client.read(() => singleAnswer(request, result))
      // A call that also got no value in a shared call counts as reverted. If it were a failure, any contract could turn its
      // events into dead letters with an endless loop.
      if (this.#aloneReasons.get(request) === "no-value") return Effect.succeed(null)
      // The limit is the node's own, so another node may have a value.
      const failure = client.failure(
        "refused",
        `a call of ${request.address} needs more gas than the node allows; add a node with a higher limit to urls`,
      )
      return Effect.fail(new RpcFailure({ ...failure, shown: "over-limit" }))
    })
  }

  /** Keeps the values of single reads, and fails those that may be from another block. */
  readonly keepSingles = Effect.fnUntraced(function* (
    this: CheckedAnswers,
    values: Singles,
    { blockChecks, heads }: Replies,
  ) {
    const { block, proof } = this.#target
    if (blockChecks.length > 0) {
      for (const reply of blockChecks) {
        const output = yield* Effect.fromResult(reply)
        yield* proof.verifyBlock(output.blockCheck)
      }
      const unconfirmed = yield* proof.unconfirmed(values, heads[0])
      for (const [request, failure] of unconfirmed) this.fail([request], failure)
    } else if (block.orLater !== true) {
      // The node answers single reads but has refused block checks, so later attempts send none.
      this.#learned.hasBlockCheck = false
      const wasHeadThroughout = heads.every((head) => head === block.number)
      const unproven = yield* proof.unproven(values, wasHeadThroughout)
      for (const [request, failure] of unproven) this.fail([request], failure)
    }

    for (const [request, value] of values) {
      if (this.answers.has(request.key)) continue
      this.answers.set(request.key, Result.succeed(value))
      // This remembers that the read reverts alone too, or else that its function works only alone.
      if (this.#aloneReasons.get(request) === "no-value") this.#learned.retried(request, value)
    }
  })

  /**
   * Turns empty values into failures if the node has no state of the block. Some nodes answer for a pruned block as if every
   * account were empty, and admit the pruning only when asked for a balance. Every request must have an answer by now.
   */
  readonly checkEmptyValues = Effect.fnUntraced(function* (
    this: CheckedAnswers,
    requests: Requests,
    overrides: boolean,
  ) {
    const doubted = this.#readsThatLookPruned(requests, overrides)
    if (doubted.length === 0) return
    const outcome = yield* Effect.result(this.#target.proof.checkState(doubted[0]!))
    if (Result.isSuccess(outcome)) return
    for (const { key } of doubted) this.answers.set(key, Result.fail(outcome.failure))
  })

  /** The reads whose values would be the same if the node had pruned the block: those of each kind that has only empty ones. */
  #readsThatLookPruned(requests: Requests, overrides: boolean): Requests {
    const { node, block } = this.#target
    const valueOf = ({ key }: StateRequest) => Result.getOrNull(this.answers.get(key)!)
    // A balance or code from a shared call was read by `eth_call`, as the result of a view function is.
    const kindOf = (request: StateRequest) => (this.#sharedAccountReads.has(request) ? "view" : request.kind)
    const withValues = requests.filter((request) => valueOf(request) !== null)
    const byKind = Map.groupBy(withValues, kindOf)
    const hasGivenBalance = byKind.has("balance")
    if (hasGivenBalance || block.orLater === true) return []

    // Functions often return zero. That is worth a request only for an older block, at a node without state overrides.
    const doubtsZeroResults = !overrides && block.number !== node.head
    const isEmpty = (request: StateRequest) => {
      const value = valueOf(request)!
      return isCall(request) && !doubtsZeroResults ? value === "0x" : /^0x0*$/.test(value)
    }
    const emptyKinds = [...byKind.values()].filter((reads) => reads.every(isEmpty))
    return emptyKinds.flat()
  }
}
