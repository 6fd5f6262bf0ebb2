/* Reads from the chain which of a Safe's nonces are used, and by which transactions. */
import { Effect } from "effect"
import type { Chain, Reading } from "../../reading/chain.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { hashOfText } from "../../wire/calls/arguments.ts"
import { BY_OWNERS, NONCE_SLOT } from "../../wire/calls/safe.ts"
import type { Log } from "../../wire/logs.ts"
import { readAll, readLog, topicAt } from "../logged-queue.ts"
import { logsSince } from "../logs.ts"
import type { QueueBlock } from "../waiting-call.ts"

/** Reads the next nonce of a Safe after a block. */
export const nonceAt = Effect.fnUntraced(function* (chain: Chain, safe: string, block: QueueBlock) {
  const request = stateRequest("storage", safe, NONCE_SLOT)
  const answers = yield* readAll(chain, block, [request])
  return BigInt(`0x0${answers.get(request.key)?.slice(2) ?? ""}`)
})

/** The `safeTxHash` in the log of an execution. Version 1.4.1 indexes it, and 1.3.0 does not. */
const hashIn = (log: Log) => topicAt(log, 1) ?? readLog(log, (args) => args.word(0))

/** The transactions that a Safe has run, by their hashes. Each that succeeded has its log. */
export type Executions = ReadonlyMap<string | undefined, Log | undefined>

/** Reads the transactions that a Safe ran after one block, up to another. Null if the logs cannot be read. */
export const executedSince = (
  chain: Chain,
  safe: string,
  last: QueueBlock,
  block: QueueBlock,
): Reading<Executions | null> => {
  const events = BY_OWNERS.map(hashOfText)
  return Effect.map(
    logsSince(chain, { address: [safe], topics: [events] }, last.number, block),
    (logs) => logs && new Map(logs.map((log) => [hashIn(log), topicAt(log, 0) === events[0] ? log : undefined])),
  )
}
