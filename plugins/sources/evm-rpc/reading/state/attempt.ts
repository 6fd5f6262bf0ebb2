/*
 * Reads state at one block from one node, in the cheapest form that the node accepts.
 *
 * A *shared* call is one `eth_call` that makes many reads, and a *single* read is a JSON-RPC call of its own. The reads are sent
 * in rounds, until each has a value or a failure:
 *
 * 1. Divide the open reads into shared calls and single reads, as the form (`Traits`) allows, and send them (round.ts).
 * 2. If a shared call has failed, decide whether the node has *refused* that form, or is down. After a refusal the reads stay
 *    open for the next round. In an outage they fail.
 * 3. Keep the replies that can be believed (checked-answers.ts).
 * 4. If the round before had a refusal too, step down to a simpler form:
 *
 *    the refused call                               the next form
 *    reads storage slots                            a quarter as many slots if it was too large, otherwise single reads
 *    uses a state override, and was not too large   a contract creation that runs the same code
 *    any other shared call                          a quarter as many reads in a call, down to single reads
 *    a block check, which tells the EVM's block     single reads without block checks
 *
 * For example, a node has gas for 100 reads in a call. It refuses a call of 1,000 reads twice, and then one of 250. It answers
 * one of 62, and the fifth round sends the other 938 reads in calls of at most 62.
 */
import { Effect, Result } from "effect"
import { isTooLarge, mayBeOutage, type RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"
import { BlockProof } from "./block-proof.ts"
import { singleCall } from "./calls.ts"
import { CheckedAnswers, type NodeAnswers } from "./checked-answers.ts"
import type { Learned, Traits } from "./learned.ts"
import { exceedsLimit, mayConcernCall, mayRefuseSharing, refusesHashes } from "./refusals.ts"
import { type ReadBlock, type Requests, type Round, sendRound, type SharedReply, type Target } from "./round.ts"
import { divide, isSlot } from "./shared-call.ts"

/** One try at some reads of one block. It begins in the given form, and steps down from there. */
export class Attempt {
  /** The current form. */
  traits: Traits
  readonly #target: Target
  /** What is known about the node. It outlasts the attempt. */
  readonly #learned: Learned
  readonly #checked: CheckedAnswers
  #hasBlockCheck: boolean
  #wasLastRoundRefused = false
  /** Whether the node has answered a read that was sent to see if it is up. */
  #isNodeUp = false
  #hasSimplifiedInPossibleOutage = false

  constructor(node: RpcNode, block: ReadBlock, learned: Learned, traits: Traits) {
    const { byHash } = traits
    this.traits = traits
    this.#target = { node, block, byHash, proof: new BlockProof(node, block, learned, byHash) }
    this.#learned = learned
    this.#checked = new CheckedAnswers(this.#target, learned)
    // With `orLater`, an answer from a later block counts too, so the block needs no check.
    this.#hasBlockCheck = learned.hasBlockCheck && block.orLater !== true
  }

  get answers(): NodeAnswers {
    return this.#checked.answers
  }

  /** Whether a form was given up for a reason that may pass. */
  get mayBeMisled(): boolean {
    return this.#hasSimplifiedInPossibleOutage || this.#checked.hasSeenMismatch
  }

  /**
   * Gives each request a value or a failure in `answers`. The rounds come to an end, because each answers a read, takes one
   * out of the shared calls, or leads to a simpler form.
   */
  readonly run = Effect.fnUntraced(function* (this: Attempt, requests: Requests) {
    let open = requests
    while (open.length > 0) {
      const outcome = yield* Effect.result(this.#runRound(open))
      if (Result.isFailure(outcome)) this.#checked.fail(open, outcome.failure)
      open = open.filter(({ key }) => !this.answers.has(key))
    }
    yield* this.#checked.checkEmptyValues(requests, this.traits.overrides)
  })

  /** Asks for the open reads once, and keeps what can be believed. */
  readonly #runRound = Effect.fnUntraced(function* (this: Attempt, open: Requests) {
    const checked = this.#checked
    const round = this.#planRound(open)
    const replies = yield* sendRound(this.#target, round)
    const singles = yield* checked.decodeSingles(round.singles, replies.singles)
    const hasSingleValues = singles.values.size > 0

    const failedGroup = round.groups.find((_, i) => Result.isFailure(replies.groups[i]!))
    const readOfFailedGroup = failedGroup?.find(isCall) ?? failedGroup?.[0]
    const sharingRefusal = yield* this.#findRefusal(replies.groups, readOfFailedGroup, false)
    const blockCheckRefusal = yield* this.#findRefusal(replies.blockChecks, round.singles[0], hasSingleValues)
    const isRefused = sharingRefusal !== null || blockCheckRefusal !== null

    // Whatever has failed in a round with a refusal stays open, and is asked again.
    yield* checked.keepGroups(round, replies, sharingRefusal !== null)
    if (!isRefused) {
      for (const { request, failure } of singles.failures) checked.fail([request], failure)
    }
    if (hasSingleValues && blockCheckRefusal === null) {
      const outcome = yield* Effect.result(checked.keepSingles(singles.values, replies))
      if (Result.isFailure(outcome)) checked.fail([...singles.values.keys()], outcome.failure)
    }

    // One refusal may be chance, so a form is given up only at the second in a row.
    if (this.#wasLastRoundRefused) {
      if (sharingRefusal !== null) this.#simplifySharing(sharingRefusal, round.groups[0]!)
      else if (blockCheckRefusal !== null) this.#hasBlockCheck = false
    }
    this.#wasLastRoundRefused = isRefused
  })

  #planRound(open: Requests): Round {
    const { overrides } = this.traits
    const divided = divide(open, this.traits, (request) => this.#mayShare(request))
    // After a refusal only one shared call is sent, until its form is accepted.
    const groups = this.#wasLastRoundRefused ? divided.groups.slice(0, 1) : divided.groups
    // In a contract creation, a function sees another `msg.sender` than in a plain call, which may change its result.
    const compared = overrides ? [] : this.#learned.toCompare(groups.flat())
    return { groups, singles: divided.singles, compared, overrides, hasBlockCheck: this.#hasBlockCheck }
  }

  #mayShare(request: StateRequest): boolean {
    if (!isCall(request)) {
      if (this.#learned.lacksCalls) return false
      // A shared balance or code must be confirmed by its own method, such as `eth_getBalance`. With `orLater`, the two
      // may answer from different blocks. Slots are shared all the same, because they rarely change.
      if (this.#target.block.orLater === true && !isSlot(request)) return false
    }
    return !this.#checked.mustGoAlone(request) && !this.#learned.worksOnlyAlone(request)
  }

  /**
   * Returns the failure of shared calls or block checks if it is a refusal, so that another form may help. Returns null if
   * nothing has failed, or if the node is down or lacks the block.
   *
   * @param testRead is made alone, if that is needed to tell a refusal from an outage
   * @param hasAnswered whether the node has just answered other reads, and so is up
   */
  readonly #findRefusal = Effect.fnUntraced(function* (
    this: Attempt,
    replies: ReadonlyArray<SharedReply>,
    testRead: StateRequest | undefined,
    hasAnswered: boolean,
  ) {
    const learned = this.#learned
    const failure = replies.filter(Result.isFailure).find((reply) => mayConcernCall(reply.failure))?.failure
    if (failure === undefined || testRead === undefined) return null
    if (this.#isNodeUp || hasAnswered || mayRefuseSharing(failure)) return failure

    // The error could come from an outage. If all reads of the node have worked so far, that is the likelier cause.
    const isFirstFailure = !learned.hasFailed && failure.kind !== "unsupported"
    learned.hasFailed = true
    if (isCall(testRead) && (isFirstFailure || learned.lacksCalls)) return null

    const { node, proof } = this.#target
    const answer = yield* Effect.result(node.client.call(singleCall(testRead, proof.at)))
    if (Result.isSuccess(answer)) {
      this.#isNodeUp = true
      return failure
    }
    // This failure ends the round, and lets the caller try again by the block's number.
    if (refusesHashes(answer.failure)) return yield* answer.failure
    if (isCall(testRead) && answer.failure.kind === "unsupported") learned.lacksCalls = true
    return null
  })

  /** Steps down to the next form after the shared call of `group` was refused. */
  #simplifySharing(refusal: RpcFailure, group: Requests): void {
    const { traits } = this
    const wasTooLarge = isTooLarge(refusal) || exceedsLimit(refusal)
    const quarter = Math.floor(group.length / 4)
    if (mayBeOutage(refusal)) this.#hasSimplifiedInPossibleOutage = true
    // Slots share a call only with slots, so the first read tells the kind of the group.
    if (isSlot(group[0]!)) this.traits = { ...traits, maxSlots: wasTooLarge ? quarter : 0 }
    else if (traits.overrides && !wasTooLarge) this.traits = { ...traits, overrides: false }
    else this.traits = { ...traits, maxShared: quarter }
  }
}
