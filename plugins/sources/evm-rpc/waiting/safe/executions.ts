/* Reads from the chain which of a Safe's nonces are used, and by which transactions. */
import { Effect } from "effect"
import { NEAR_BLOCKS } from "../../config.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { readState } from "../../reading/state/reader.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { hashOfText } from "../../wire/calls/arguments.ts"
import { BY_OWNERS, NONCE_SLOT } from "../../wire/calls/safe.ts"
import { readLog, StateGone, topicAt } from "../logged-queue.ts"
import { logsBetween } from "../logs.ts"
import type { QueueBlock } from "../waiting-call.ts"

/** Reads the next nonce of a Safe after a block. */
export const nonceAt = Effect.fnUntraced(function* ({ nodes }: Chain, safe: string, block: QueueBlock) {
  const request = stateRequest("storage", safe, NONCE_SLOT)
  const { answers, unread } = yield* readState(nodes, block, [request])
  const why = unread.get(request.key)
  if (why !== undefined)
    return yield* new (why.isGone ? StateGone : RpcFailure)({ kind: "missing", reason: why.reason })
  return BigInt(`0x0${answers.get(request.key)?.slice(2) ?? ""}`)
})

/**
 * Reads the hashes of the transactions that a Safe ran after one block, up to another. The result is null if the nodes do
 * not give the logs of a long range, which they may never do again.
 */
export const executedSince = (
  chain: Chain,
  safe: string,
  last: QueueBlock,
  block: QueueBlock,
): Reading<ReadonlySet<string | undefined> | null> =>
  logsBetween(chain, { address: [safe], topics: [BY_OWNERS.map(hashOfText)] }, last.number + 1, block).pipe(
    // Version 1.4.1 indexes the hash, and 1.3.0 does not.
    Effect.map((logs) => new Set(logs.map((log) => topicAt(log, 1) ?? readLog(log, (args) => args.word(0))))),
    Effect.catchTag("RpcFailure", (failure) =>
      block.number - last.number > NEAR_BLOCKS ? Effect.succeed(null) : Effect.fail(failure),
    ),
  )
