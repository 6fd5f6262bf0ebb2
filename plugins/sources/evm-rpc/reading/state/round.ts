/*
 * Sends one *round* of state reads to a node, and sorts the replies. A *shared* call is one `eth_call` that makes many reads,
 * and a *single* read is a JSON-RPC call of its own, such as `eth_getBalance`.
 *
 * Some nodes answer from another block than the one that is asked for. A shared call reports the block in which it ran, but a
 * single read does not. So the reads are enclosed in calls that do, which also reveals a node that advances meanwhile:
 *
 *   header | block check | shared calls | single reads | block check | header
 *
 * A *block check* is a shared call without reads. If the node runs none, it is asked for the number of its head instead. The
 * headers are sent only if the block is named by its number, and must both have the wanted hash.
 *
 * For example, 300 balances and one nonce at a block hash take four calls: a block check, one shared call for the balances,
 * the nonce, which no shared call can read, and a block check.
 */
import { Effect, Result } from "effect"
import type { Answer, Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import { optionalQuantity } from "../../wire/values.ts"
import { blockByNumber, headerAt, lacks } from "../block-reads.ts"
import type { BlockId, BlockProof } from "./block-proof.ts"
import { blockCheckCall, HEAD, sharedCall, singleCall } from "./calls.ts"
import { type SharedOutput, sharedOutput } from "./shared-call.ts"

/** The block to read. With `orLater`, an answer from the node's head counts too. */
export type ReadBlock = BlockId & {
  readonly orLater?: boolean
  /** Set together with `orLater` to ask for the node's head, so that one header serves reads for any length of time. */
  readonly atLatest?: boolean
  /** The reads that are known to revert alone, so that their revert in a shared call needs no proof. */
  readonly reverted?: ReadonlySet<StateRequest>
}

/** Reads of state. */
export type Requests = ReadonlyArray<StateRequest>

/** The decoded reply to a shared call or block check. */
export type SharedReply = Result.Result<SharedOutput, RpcFailure>

/** Where the reads go: a node and a block, and how that block is named. */
export interface Target {
  readonly node: RpcNode
  readonly block: ReadBlock
  readonly byHash: boolean
  readonly proof: BlockProof
}

/** What one round asks of the node. */
export interface Round {
  /** The reads of each shared call. */
  readonly groups: ReadonlyArray<Requests>
  readonly singles: Requests
  /** Reads of `groups` that are also made alone, to see whether sharing changes their value. */
  readonly compared: Requests
  /** Whether the shared calls use a state override. Otherwise they are contract creations. */
  readonly overrides: boolean
  /** Whether single reads are enclosed in block checks. */
  readonly hasBlockCheck: boolean
}

/** What the node has replied to a `Round`. `groups` and `singles` are in the order of the round's. */
export interface Replies {
  readonly groups: ReadonlyArray<SharedReply>
  readonly singles: ReadonlyArray<Answer>
  readonly compared: ReadonlyMap<StateRequest, Answer>
  /** The block checks before and after the single reads, if they were sent. */
  readonly blockChecks: ReadonlyArray<SharedReply>
  /** The node's head around the single reads, if it was asked for. Null where it gave none. */
  readonly heads: ReadonlyArray<number | null>
}

/** Calls, or their answers, in the order in which the node must run them. */
interface Stages<Item> {
  readonly before: ReadonlyArray<Item>
  readonly reads: ReadonlyArray<Item>
  readonly after: ReadonlyArray<Item>
}

/** Sends the stages in their order. If a request fails as a whole, that failure is the answer of every call. */
const sendInOrder = ({ client }: RpcNode, stages: ReadonlyArray<ReadonlyArray<Call>>): Effect.Effect<Array<Answer>> => {
  const calls = stages.flat()
  // A client without batches sends the calls of one method at the same time, so each stage must wait for the one before.
  const batches = client.batchSize > 1 ? [calls] : stages
  return Effect.forEach(batches, client.batch).pipe(
    Effect.map((answers) => answers.flat()),
    Effect.catch((failure) => Effect.succeed(calls.map((): Answer => Result.fail(failure)))),
  )
}

/** Sends calls about the block. If they name it by number, fails unless that number has the wanted hash before and after. */
export const sendAtBlock = Effect.fnUntraced(function* (
  { node, block, byHash }: Target,
  { before, reads, after }: Stages<Call>,
): Effect.fn.Return<Stages<Answer>, RpcFailure> {
  const isByNumber = !byHash && !block.atLatest
  const headerCalls = isByNumber ? [blockByNumber(block.number)] : []
  const answers = yield* sendInOrder(node, [[...headerCalls, ...before], reads, [...after, ...headerCalls]])

  if (isByNumber) {
    const headerBefore = answers.shift()!
    const headerAfter = answers.pop()!
    // If all calls have failed, their own errors say more than a missing header would.
    if (answers.some(Result.isSuccess)) {
      for (const answer of [headerBefore, headerAfter]) {
        const header = yield* headerAt(node, answer, block.number)
        if (header?.hash !== block.hash) return yield* lacks(node, block.number)
      }
    }
  }

  const readsEnd = before.length + reads.length
  return {
    before: answers.slice(0, before.length),
    reads: answers.slice(before.length, readsEnd),
    after: answers.slice(readsEnd),
  }
})

const decodeSharedReply = ({ client }: RpcNode, answer: Answer): SharedReply =>
  Result.flatMap(answer, (result) => {
    const output = sharedOutput(result)
    if (output !== undefined) return Result.succeed(output)
    return Result.fail(client.failure("refused", "eth_call: the node did not run the code that it was sent"))
  })

const decodeHead = (answer: Answer): number | null => optionalQuantity(Result.getOrNull(answer))

/** The call to send before and after the single reads, which shows from which block they were answered. */
const enclosingCalls = ({ block, proof }: Target, { singles, hasBlockCheck }: Round): ReadonlyArray<Call> => {
  if (singles.length === 0 || block.orLater) return []
  return [hasBlockCheck ? blockCheckCall(proof.at) : HEAD]
}

/** Sends the calls of a round, and sorts the replies by what they answer. */
export const sendRound = Effect.fnUntraced(function* (
  target: Target,
  round: Round,
): Effect.fn.Return<Replies, RpcFailure> {
  const { node, proof } = target
  const { groups, singles, compared, overrides, hasBlockCheck } = round
  const enclosing = enclosingCalls(target, round)
  // A block check vouches only for `eth_call`. If another method is known to answer from the head, the head is needed too.
  const alsoAsksForHead = singles.length > 0 && hasBlockCheck && proof.answersFromHead
  const sharedCalls = groups.map((group) => sharedCall(group, proof.at, overrides))
  const singleCalls = [...singles, ...compared].map((request) => singleCall(request, proof.at))
  const answers = yield* sendAtBlock(target, {
    before: enclosing,
    reads: [...sharedCalls, ...singleCalls],
    after: alsoAsksForHead ? [...enclosing, HEAD] : enclosing,
  })

  const singlesEnd = groups.length + singles.length
  const sharedAnswers = answers.reads.slice(0, groups.length)
  const singleAnswers = answers.reads.slice(groups.length, singlesEnd)
  const comparedAnswers = answers.reads.slice(singlesEnd)
  const enclosingAnswers = [...answers.before, ...answers.after.slice(0, enclosing.length)]
  const headAnswers = hasBlockCheck ? answers.after.slice(enclosing.length) : enclosingAnswers
  return {
    groups: sharedAnswers.map((answer) => decodeSharedReply(node, answer)),
    singles: singleAnswers,
    compared: new Map(compared.map((request, i) => [request, comparedAnswers[i]!])),
    blockChecks: hasBlockCheck ? enclosingAnswers.map((answer) => decodeSharedReply(node, answer)) : [],
    heads: headAnswers.map(decodeHead),
  }
})
