import { Effect, Result } from "effect"
import type { Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { isCall, type StateRequest } from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"
import { blockByNumber, headerAt, lacks } from "../block-reads.ts"
import { type BlockParameter, evmRead, isNonZeroInEvm, isZero, sharedCall, singleCall, witnessCall } from "./calls.ts"
import type { Convention, Learned, OnUnknownBlock } from "./learned.ts"
import { lacksState, servesOnlyHead } from "./refusals.ts"
import { sharedOutput, type Witness } from "./shared-call.ts"

export type BlockId = Pick<Header, "number" | "hash"> & Partial<Pick<Header, "timestamp">>

/** The answers of single reads. */
export type Singles = ReadonlyMap<StateRequest, string | null>

/** How far back a block with an earlier timestamp is looked for. */
const DISTANCES = [1, 8, 64, 512]

/** A node that lacks a block gives zero for everything, so a few reads reveal it. */
const CHECKED_ZEROS = 10

const NO_HASH = `0x${"bd".repeat(32)}`
const NO_NUMBER = 2 ** 31

const OTHER_BLOCK =
  "it answers from another block than the one that is asked for; add a node that serves the state of earlier blocks to urls"
const UNPROVEN_ZERO =
  "it answers zero also for blocks that it lacks, and runs no call that could tell; add another node to urls"

const follows = ({ offset, hasTime }: Convention, witness: Witness, { number, timestamp }: BlockId): boolean =>
  (offset === null || witness.number === number + offset) && (!hasTime || witness.timestamp === timestamp)

const isExact = (witness: Witness, block: BlockId): boolean =>
  follows({ offset: 0, hasTime: typeof block.timestamp === "number" }, witness, block)

/**
 * Checks that what a node answers for a block is that block's state. Some nodes answer from their head whatever block
 * is named, and some answer zero for a block that they lack.
 */
export class BlockProof {
  readonly at: BlockParameter
  readonly #node: RpcNode
  readonly #block: BlockId
  readonly #learned: Learned
  readonly #byHash: boolean
  #wrong: Witness | null = null

  constructor(node: RpcNode, block: BlockId, learned: Learned, byHash: boolean) {
    this.#node = node
    this.#block = block
    this.#learned = learned
    this.#byHash = byHash
    this.at = this.#parameterOf(block)
  }

  /** Fails unless the call ran in the block. */
  readonly checkWitness = Effect.fnUntraced(function* (this: BlockProof, witness: Witness) {
    const { convention } = this.#learned
    if (isExact(witness, this.#block) || (convention !== null && follows(convention, witness, this.#block))) return
    if (witness.number !== this.#wrong?.number && (yield* this.#learnConvention(witness))) return
    this.#wrong = witness
    return yield* this.#otherBlock
  })

  /** Fails if all balances and slots are zero, but the EVM finds otherwise. A URL may lead to several machines. */
  readonly checkZeros = Effect.fnUntraced(function* (this: BlockProof, singles: Singles) {
    // Some nodes give the caller a balance.
    const words = [...singles].filter(([request]) => !isCall(request) && request.address !== ZERO_ADDRESS)
    if (!words.every(([request, answer]) => isZero(request, answer))) return
    const calls = words.slice(0, CHECKED_ZEROS).map(([request]) => evmRead(request, this.at))
    // A node that refuses these calls has still given its witness.
    for (const answer of yield* Effect.orElseSucceed(this.#node.client.batch(calls), () => []))
      if (Result.isFailure(answer) ? lacksState(answer.failure) : isNonZeroInEvm(answer.success))
        return yield* this.#node.client.failure("missing", "it answers zero for a block whose state it lacks")
  })

  /**
   * For a node that gives no witness: the answers that do not count. All count if it refuses blocks that it lacks.
   *
   * @param isHead whether the block was the node's head before and after the reads
   */
  readonly unproven = Effect.fnUntraced(function* (this: BlockProof, singles: Singles, isHead: boolean) {
    const failures = new Map<StateRequest, RpcFailure>()
    for (const [method, reads] of Map.groupBy(singles, ([request]) => singleCall(request, this.at).method)) {
      const nonZero = reads.find(([request, answer]) => !isZero(request, answer))
      const [probe] = nonZero ?? reads[0]!
      const behaviour =
        this.#learned.onUnknownBlock.get(method) ?? (yield* this.#onUnknownBlock((at) => singleCall(probe, at)))
      // If both are zero, the node may also have answered from its head.
      if (behaviour !== "zero" || nonZero !== undefined) this.#learned.onUnknownBlock.set(method, behaviour)
      for (const [request, answer] of reads)
        if (behaviour === "head" && !isHead) failures.set(request, this.#otherBlock)
        else if (behaviour === "zero" && isZero(request, answer))
          failures.set(request, this.#node.client.failure("refused", UNPROVEN_ZERO))
    }
    return failures
  })

  get #otherBlock(): RpcFailure {
    return this.#node.client.failure("missing", OTHER_BLOCK)
  }

  #parameterOf({ number, hash }: BlockId): BlockParameter {
    return this.#byHash ? { blockHash: hash } : toQuantity(number)
  }

  /**
   * On some chains the EVM has another number or time than the header. That is no fault if the witness of an earlier
   * block differs in the same way, which cannot happen at a node that answers from its head.
   */
  readonly #learnConvention = Effect.fnUntraced(function* (this: BlockProof, witness: Witness) {
    const [node, { number, hash }] = [this.#node, this.#block]
    const numbers = [...new Set([0, ...DISTANCES].map((distance) => Math.max(0, number - distance)))]
    const answers = yield* node.client.batch(numbers.map(blockByNumber))
    const block = yield* headerAt(node, answers[0]!, number)
    if (block?.hash !== hash) return yield* lacks(node, number)
    const headers = yield* Effect.forEach(numbers.slice(1), (at, i) =>
      Effect.orElseSucceed(headerAt(node, answers[i + 1]!, at), () => null),
    )
    const earlier = headers.find((header) => header !== null && header.timestamp !== block.timestamp)
    const other = earlier ? yield* this.#witnessAt(earlier) : null
    const offset = witness.number - number
    const hasTime = witness.timestamp === block.timestamp
    let convention: Convention = { offset: offset === 0 ? 0 : null, hasTime }
    if (earlier && other) {
      if (isExact(other, earlier)) return false
      convention = {
        offset: other.number - earlier.number === offset ? offset : null,
        hasTime: hasTime && other.timestamp === earlier.timestamp,
      }
    } else if ((yield* this.#onUnknownBlock(witnessCall)) !== "error") return false
    if (convention.offset === null && !convention.hasTime) return false
    this.#learned.convention = convention
    return true
  })

  /** Null if the node has dropped that state. */
  #witnessAt(block: BlockId): Effect.Effect<Witness | null, RpcFailure> {
    const call = sharedCall([], this.#parameterOf(block), !this.#learned.hasWitness)
    return this.#node.client.call(call).pipe(
      Effect.map((result) => sharedOutput(result)?.witness ?? null),
      Effect.catchIf(lacksState, () => Effect.succeed(null)),
    )
  }

  readonly #onUnknownBlock = Effect.fnUntraced(function* (
    this: BlockProof,
    callAt: (block: BlockParameter) => Call,
  ): Effect.fn.Return<OnUnknownBlock, RpcFailure> {
    const { client } = this.#node
    const call = callAt(this.#parameterOf({ hash: NO_HASH, number: this.#block.number + NO_NUMBER }))
    const unknown = yield* Effect.result(client.call(call))
    if (Result.isSuccess(unknown))
      return call.method !== "eth_call" && /^0x0*$/.test(String(unknown.success)) ? "zero" : "head"
    if (unknown.failure.kind === "quota" || unknown.failure.kind === "unreachable") return yield* unknown.failure
    if (!this.#byHash) return "error"
    const numbered = yield* Effect.result(client.call(callAt(toQuantity(this.#block.number))))
    return Result.isFailure(numbered) && servesOnlyHead(numbered.failure) ? "head" : "error"
  })
}
