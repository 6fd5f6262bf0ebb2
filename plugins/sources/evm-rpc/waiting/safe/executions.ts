/* Reads from the chain which of a Safe's nonces are used, and by which transactions. */
import { Effect } from "effect"
import type { Chain, Reading } from "../../reading/chain.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { hashOfText } from "../../wire/calls/arguments.ts"
import { BY_OWNERS, NONCE_SLOT } from "../../wire/calls/safe.ts"
import { readAll, readLog, topicAt } from "../logged-queue.ts"
import { logsSince } from "../logs.ts"
import type { QueueBlock } from "../waiting-call.ts"

/** Reads the next nonce of a Safe after a block. */
export const nonceAt = Effect.fnUntraced(function* (chain: Chain, safe: string, block: QueueBlock) {
  const request = stateRequest("storage", safe, NONCE_SLOT)
  const answers = yield* readAll(chain, block, [request])
  return BigInt(`0x0${answers.get(request.key)?.slice(2) ?? ""}`)
})

/** Reads the hashes of the transactions that a Safe ran after one block, up to another. Null if the logs cannot be read. */
export const executedSince = (
  chain: Chain,
  safe: string,
  last: QueueBlock,
  block: QueueBlock,
): Reading<ReadonlySet<string | undefined> | null> =>
  logsSince(chain, { address: [safe], topics: [BY_OWNERS.map(hashOfText)] }, last.number, block).pipe(
    // Version 1.4.1 indexes the hash, and 1.3.0 does not.
    Effect.map((logs) => logs && new Set(logs.map((log) => topicAt(log, 1) ?? readLog(log, (args) => args.word(0))))),
  )
