/*
 * Keeps the state of a wrong block from causing or hiding a match. The main evidence is the block check: the block number and
 * time that the EVM saw during a call. There are three cases:
 *
 *   an `eth_call`                    its block check must fit the header (`verifyBlock`)
 *   a balance, code or storage read  where in doubt, it is compared with the same read inside the EVM (`unconfirmed`)
 *   a node without block checks      it is judged by how it answers for a block that does not exist (`unproven`)
 *
 * Invariants:
 * - An answer that does not count becomes an `RpcFailure`, never a value.
 * - An instance serves one node and block. What it finds out about the node is kept in `Learned`.
 *
 * Further checks:
 * - A shared balance, code or slot counts once its own method has agreed on one such value and on one zero. Otherwise that
 *   kind goes alone, as on Hedera, whose EVM has another unit.
 * - If the block check differs from the header, as on some chains, that of an earlier block must differ in the same way.
 * - If all values are zero or empty, the node must also give a balance at that block.
 * - The EVM reads every empty code again, because some nodes answer `0x` for code that they fail to load.
 */
import { Effect, Result } from "effect"
import type { Answer, Call } from "../../rpc/client.ts"
import { isTransient, type RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { isCall, type StateRequest, stateRequest } from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { optionalQuantity, toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"
import { blockByNumber, headerAt, lacks } from "../block-reads.ts"
import {
  type BlockParameter,
  evmRead,
  evmWord,
  expectedWord,
  HEAD,
  isZero,
  sharedCall,
  singleCall,
  blockCheckCall,
  wordOf,
} from "./calls.ts"
import type { Convention, Learned, OnUnknownBlock } from "./learned.ts"
import { lacksState, mayRefuseHashes, servesOnlyHead } from "./refusals.ts"
import { sharedOutput, type BlockCheck } from "./shared-call.ts"

export type BlockId = Pick<Header, "number" | "hash"> & Partial<Pick<Header, "timestamp">>

/** The answers of single reads. */
export type Singles = ReadonlyMap<StateRequest, string | null>

type Reads = ReadonlyArray<readonly [StateRequest, string | null]>

/** How far back a block with an earlier timestamp is looked for. */
const DISTANCES = [1, 8, 64, 512]

/**
 * How many reads are compared with what the EVM sees. A node that reads the wrong state does so for everything, so a
 * few reveal it.
 */
const SAMPLED = 10

const NO_HASH = `0x${"bd".repeat(32)}`
const NO_NUMBER = 2 ** 31

const OTHER_BLOCK =
  "it answers from another block than the one that is asked for; add a node that serves the state of earlier blocks to urls"
const UNPROVEN_ZERO =
  "it answers zero also for blocks that it lacks, and runs no call that could tell; add another node to urls"
const FALSE_ZERO = "it answers zero for a block whose state it lacks"

const balanceCall = ({ address }: StateRequest, at: BlockParameter): Call =>
  singleCall(stateRequest("balance", address, ""), at)

const areZero = (reads: Reads): boolean => reads.every(([request, answer]) => isZero(request, answer))

/**
 * Whether a read can be compared with what the EVM sees. One of the zero address cannot, because some nodes give the
 * caller a balance.
 */
const isComparable = ([{ address }]: Reads[number]): boolean => address !== ZERO_ADDRESS

/**
 * Whether a read found no code. Some nodes answer `0x` for any code that they fail to load, and monitors take that as a
 * finding.
 */
const isEmptyCode = ([request, answer]: Reads[number]): boolean =>
  (request.kind === "code" || request.kind === "delegate") && isZero(request, answer)

const follows = ({ offset, hasTime }: Convention, blockCheck: BlockCheck, { number, timestamp }: BlockId): boolean =>
  (offset === null || blockCheck.number === number + offset) && (!hasTime || blockCheck.timestamp === timestamp)

const isExact = (blockCheck: BlockCheck, block: BlockId): boolean =>
  follows({ offset: 0, hasTime: typeof block.timestamp === "number" }, blockCheck, block)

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
  #wrong: BlockCheck | null = null
  /** The answer that `checkState` needs, if an earlier request has brought it. */
  #balance: Answer | undefined

  constructor(node: RpcNode, block: BlockId & { readonly atLatest?: boolean }, learned: Learned, byHash: boolean) {
    this.#node = node
    this.#block = block
    this.#learned = learned
    this.#byHash = byHash
    this.at = block.atLatest ? "latest" : this.#parameterOf(block)
  }

  /** Fails unless the call ran in the block. */
  readonly verifyBlock = Effect.fnUntraced(function* (this: BlockProof, blockCheck: BlockCheck) {
    const { convention } = this.#learned
    if (isExact(blockCheck, this.#block) || (convention !== null && follows(convention, blockCheck, this.#block)))
      return
    if (blockCheck.number !== this.#wrong?.number && (yield* this.#learnConvention(blockCheck))) return
    this.#wrong = blockCheck
    return yield* this.#otherBlock
  })

  get answersFromHead(): boolean {
    return this.#learned.onUnknownBlock.values().some((behaviour) => behaviour === "head")
  }

  /**
   * The block check covers only `eth_call`. Returns the balance, code and storage reads that may be from another block.
   * If their method answers for unknown blocks, the EVM must confirm each.
   * Otherwise it must contradict neither a sample nor any empty code.
   *
   * @param head the node's head after the reads, if it was asked
   */
  readonly unconfirmed = Effect.fnUntraced(function* (this: BlockProof, singles: Singles, head?: number | null) {
    const { client } = this.#node
    const { number } = this.#block
    const learned = this.#learned
    const words = [...singles].filter(([request]) => !isCall(request))
    const allZero = areZero(words.filter(isComparable))
    const plan = Effect.fnUntraced({ self: this }, function* ([method, reads]: readonly [string, Reads]) {
      // A gateway may wait for an unknown block until the request times out.
      const behaviour = yield* Effect.catchIf(
        this.#behaviourOf(method, reads),
        ({ timedOut }) => timedOut === true,
        () => Effect.sync(() => void learned.onUnknownBlock.set(method, "error")),
      )
      const isDoubted =
        behaviour === "head"
          ? (head ?? optionalQuantity(yield* client.call(HEAD))) !== number
          : behaviour === "zero" && areZero(reads)
      // The oldest block is the one most likely to differ from the head.
      const isSampled = allZero || number < (learned.comparedAt.get(method) ?? Number.POSITIVE_INFINITY)
      const compared = isDoubted
        ? reads
        : reads.filter(isComparable).filter((read, i) => (isSampled && i < SAMPLED) || isEmptyCode(read))
      return { method, reads, behaviour, isDoubted, compared }
    })
    const plans = yield* Effect.forEach(this.#byMethod(words), plan, { concurrency: "unbounded" })
    const asked = plans.flatMap(({ compared }) => compared.map(([request]) => request))
    const zero = asked.find((request) => request.kind !== "balance" && isZero(request, singles.get(request)!))
    const calls = asked.map((request) => evmRead(request, this.at))
    const answers = yield* this.#tryBatch(zero === undefined ? calls : [...calls, balanceCall(zero, this.at)])
    if (zero !== undefined) this.#balance = answers.pop()
    const failures = new Map<StateRequest, RpcFailure>()
    for (const { method, reads, behaviour, isDoubted, compared } of plans) {
      const inEvm = answers.splice(0, compared.length)
      if (isDoubted) {
        for (const [i, [request, answer]] of reads.entries())
          if (evmWord(Result.getOrNull(inEvm[i]!)) !== expectedWord(request, answer))
            failures.set(request, behaviour === "head" ? this.#otherBlock : this.#unconfirmedZero(inEvm[i]!))
        continue
      }
      const failure = yield* this.#contradiction(method, compared, inEvm)
      if (failure !== null) for (const [request] of reads) failures.set(request, failure)
      else if (compared.length > 0)
        learned.comparedAt.set(method, Math.min(number, learned.comparedAt.get(method) ?? number))
    }
    return failures
  })

  /**
   * For a node that gives no block check: the answers that do not count. All count if it refuses blocks that it lacks.
   *
   * @param isHead whether the block was the node's head before and after the reads
   */
  readonly unproven = Effect.fnUntraced(function* (this: BlockProof, singles: Singles, isHead: boolean) {
    const failures = new Map<StateRequest, RpcFailure>()
    for (const [method, reads] of this.#byMethod([...singles])) {
      const behaviour = yield* this.#behaviourOf(method, reads)
      for (const [request, answer] of reads)
        if (behaviour === "head" && !isHead) failures.set(request, this.#otherBlock)
        else if (behaviour === "zero" && isZero(request, answer))
          failures.set(request, this.#node.client.failure("refused", UNPROVEN_ZERO))
    }
    return failures
  })

  /**
   * Fails if the node gives no balance for the block. Some nodes admit only there that they have pruned it, and answer
   * other reads as if every account were empty.
   */
  readonly checkState = Effect.fnUntraced(function* (this: BlockProof, request: StateRequest) {
    const { client } = this.#node
    const balance = this.#balance ?? (yield* Effect.result(client.call(balanceCall(request, this.at))))
    if (Result.isSuccess(balance) || balance.failure.kind === "unsupported") return
    const { failure } = balance
    // It may refuse only block hashes, or the method for any block.
    const others = [toQuantity(this.#block.number), "latest"].map((at) => balanceCall(request, at))
    const [byNumber, atHead] = (yield* client.batch(others)).map(Result.isSuccess)
    if (byNumber && mayRefuseHashes(failure)) return
    if (lacksState(failure) || isTransient(failure)) return yield* failure
    if (atHead) return yield* client.failure("missing", FALSE_ZERO)
  })

  #byMethod(reads: Reads): ReadonlyMap<string, Reads> {
    return Map.groupBy(reads, ([request]) => singleCall(request, this.at).method)
  }

  readonly #behaviourOf = Effect.fnUntraced(function* (this: BlockProof, method: string, reads: Reads) {
    const { onUnknownBlock } = this.#learned
    const known = onUnknownBlock.get(method)
    if (known !== undefined) return known
    const nonZero = reads.find(([request, answer]) => !isZero(request, answer))
    const [probe] = nonZero ?? reads[0]!
    const behaviour = yield* this.#onUnknownBlock(probe)
    // If both are zero, the node may also have answered from its head.
    if (!onUnknownBlock.has(method) && (behaviour !== "zero" || nonZero !== undefined))
      onUnknownBlock.set(method, behaviour)
    return onUnknownBlock.get(method) ?? behaviour
  })

  /** Why the EVM's answers show that these reads are wrong. A node that refuses the calls has still given its block check. */
  readonly #contradiction = Effect.fnUntraced(function* (
    this: BlockProof,
    method: string,
    reads: Reads,
    inEvm: ReadonlyArray<Answer>,
  ) {
    const differing = reads.filter(([request, answer], i) =>
      Result.match(inEvm[i]!, {
        onSuccess: (result) => ![undefined, expectedWord(request, answer)].includes(evmWord(result)),
        onFailure: (failure) => isZero(request, answer) && lacksState(failure),
      }),
    )
    if (differing.length === 0) return null
    if (differing.some(([request, answer]) => isZero(request, answer)))
      return this.#node.client.failure("missing", FALSE_ZERO)
    // On some chains, such as Hedera, the EVM counts balances in another unit. Then the two differ at the head too.
    const [request, answer] = differing[0]!
    const atHead = yield* this.#node.client.batch([singleCall(request, "latest"), evmRead(request, "latest")])
    const [plain, evm] = atHead.map(Result.getOrNull)
    const word = Number(evmWord(evm) ?? 0)
    const fits = (one: string | null) => word === Number(expectedWord(request, one))
    if (word === 0 || !(fits(answer) || fits(wordOf(request, plain)))) return null
    this.#learned.onUnknownBlock.set(method, "head")
    return this.#otherBlock
  })

  /** Sends calls without failing. If the whole batch fails, that failure is the answer of each call. */
  #tryBatch(calls: ReadonlyArray<Call>): Effect.Effect<Array<Answer>> {
    return Effect.match(this.#node.client.batch(calls), {
      onSuccess: (answers) => [...answers],
      onFailure: (failure) => calls.map(() => Result.fail(failure)),
    })
  }

  #unconfirmedZero(inEvm: Answer): RpcFailure {
    const { client } = this.#node
    if (Result.isFailure(inEvm) && (lacksState(inEvm.failure) || inEvm.failure.kind === "quota")) return inEvm.failure
    return evmWord(Result.getOrNull(inEvm)) === undefined
      ? client.failure("refused", UNPROVEN_ZERO)
      : client.failure("missing", FALSE_ZERO)
  }

  get #otherBlock(): RpcFailure {
    return this.#node.client.failure("missing", OTHER_BLOCK)
  }

  #parameterOf({ number, hash }: BlockId): BlockParameter {
    return this.#byHash ? { blockHash: hash } : toQuantity(number)
  }

  /**
   * Learns how the number and time that the EVM sees differ from the header's, as they do on some chains. That is no
   * fault if the block check of an earlier block differs in the same way, which cannot happen at a node that answers
   * from its head.
   */
  readonly #learnConvention = Effect.fnUntraced(function* (this: BlockProof, blockCheck: BlockCheck) {
    const node = this.#node
    const { number, hash } = this.#block
    const numbers = [...new Set([0, ...DISTANCES].map((distance) => Math.max(0, number - distance)))]
    const answers = yield* node.client.batch(numbers.map(blockByNumber))
    const block = yield* headerAt(node, answers[0]!, number)
    if (block?.hash !== hash) return yield* lacks(node, number)
    const headers = yield* Effect.forEach(numbers.slice(1), (at, i) =>
      Effect.orElseSucceed(headerAt(node, answers[i + 1]!, at), () => null),
    )
    const earlier = headers.find((header) => header !== null && header.timestamp !== block.timestamp)
    const other = earlier ? yield* this.#blockCheckAt(earlier) : null
    const offset = blockCheck.number - number
    const hasTime = blockCheck.timestamp === block.timestamp
    let convention: Convention = { offset: offset === 0 ? 0 : null, hasTime }
    if (earlier && other) {
      if (isExact(other, earlier)) return false
      convention = {
        offset: other.number - earlier.number === offset ? offset : null,
        hasTime: hasTime && other.timestamp === earlier.timestamp,
      }
    } else if ((yield* this.#onUnknownBlock(null)) !== "error") return false
    if (convention.offset === null && !convention.hasTime) return false
    this.#learned.convention = convention
    return true
  })

  /** Asks which block the EVM sees in a call at this block; null if the node has dropped that state. */
  #blockCheckAt(block: BlockId): Effect.Effect<BlockCheck | null, RpcFailure> {
    const call = sharedCall([], this.#parameterOf(block), !this.#learned.hasBlockCheck)
    return this.#node.client.call(call).pipe(
      Effect.map((result) => sharedOutput(result)?.blockCheck ?? null),
      Effect.catchIf(lacksState, () => Effect.succeed(null)),
    )
  }

  /**
   * Finds out what the node answers for a block that does not exist. It sends `probe`, or a block check if that is
   * null.
   */
  readonly #onUnknownBlock = Effect.fnUntraced(function* (
    this: BlockProof,
    probe: StateRequest | null,
  ): Effect.fn.Return<OnUnknownBlock, RpcFailure> {
    const { client } = this.#node
    const callAt = (at: BlockParameter) => (probe === null ? blockCheckCall(at) : singleCall(probe, at))
    const call = callAt(this.#parameterOf({ hash: NO_HASH, number: this.#block.number + NO_NUMBER }))
    const unknown = yield* Effect.result(client.call(call))
    if (Result.isSuccess(unknown)) {
      if (unknown.success === null) return "error"
      return probe !== null && isZero(probe, wordOf(probe, unknown.success)) ? "zero" : "head"
    }
    if (unknown.failure.kind === "quota" || unknown.failure.kind === "unreachable") return yield* unknown.failure
    if (!this.#byHash) return "error"
    const numbered = yield* Effect.result(client.call(callAt(toQuantity(this.#block.number))))
    return Result.isFailure(numbered) && servesOnlyHead(numbered.failure) ? "head" : "error"
  })
}
