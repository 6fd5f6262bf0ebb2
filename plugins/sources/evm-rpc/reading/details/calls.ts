import { Effect, Result } from "effect"
import type { Fields } from "../../../../../core/plugin/index.ts"
import { stateRequest, type Unread } from "../../selectors/reads/request.ts"
import { tokenOfCall } from "../../standards/effects.ts"
import { announcedCalls, type ContractCall } from "../../wire/calls/announced.ts"
import { isMultiSendCode, looksLikeBatch, MULTI_SENDS, unpack } from "../../wire/calls/batches.ts"
import { BY_MODULE, BY_OWNERS, type Carrier, Executions, NONCE_SLOT } from "../../wire/calls/safe.ts"
import { areDigits, toQuantity } from "../../wire/values.ts"
import { fetchLatestHeader } from "../block-reads.ts"
import type { Chain } from "../chain.ts"
import type { BlockId } from "../state/block-proof.ts"
import { readState } from "../state/reader.ts"
import { argumentsOf, byBlock, contractOf, type Draft, fieldAt } from "./draft.ts"
import { ShownInQueue } from "./shown-proposals.ts"
import { NO_TOKEN } from "./tokens.ts"
import { transactionLogs } from "./transaction-logs.ts"

const BLOCKS_AT_ONCE = 4

/** The contracts that are looked up for one event. */
const MAX_TOKENS = 100
/**
 * The most targets of batches whose code is compared with MultiSend's for one event. Any further batch is listed as one
 * delegate call.
 */
const MAX_CODES = 4

const textAt = (draft: Draft, path: string) => fieldAt(draft, path) as string | null

const isOneOf = (events: ReadonlyArray<string>, draft: Draft) => events.includes(textAt(draft, "signature")!)

/** Whether an event reports that a Safe ran calls, which must be found in the event's transaction. */
export const isExecution = (draft: Draft): boolean => isOneOf(BY_OWNERS, draft) || isOneOf(BY_MODULE, draft)

/** Reads a Safe's nonce after the block, or else at the head; 0 if no node tells. */
const nonceOf = Effect.fnUntraced(function* ({ nodes }: Chain, safe: string, block: BlockId) {
  const request = stateRequest("storage", safe, NONCE_SLOT)
  let state = yield* readState(nodes, block, [request])
  if (state.unread.size > 0)
    state = yield* readState(nodes, { ...(yield* nodes.use(fetchLatestHeader)), orLater: true }, [request])
  return BigInt(`0x0${state.answers.get(request.key)?.slice(2) ?? ""}`)
})

const executedCalls = Effect.fnUntraced(function* (chain: Chain, draft: Draft, executions: Executions) {
  const safe = contractOf(draft)!
  if (isOneOf(BY_MODULE, draft)) {
    const call = executions.ofModule(safe)
    return call === undefined ? null : [call]
  }
  const [hash, payment] = argumentsOf(draft) as [string, bigint]
  let found = executions.direct(safe)
  if (found === undefined && executions.candidates.length > 0) {
    const chainId = yield* chain.nodes.use((node) => Effect.succeed(node.chainId!))
    found = executions.withHash(safe, hash, chainId, yield* nonceOf(chain, safe, draft.block))
  }
  return found === undefined ? null : executions.callsOf(found, payment)
})

/** Whether a Safe with several signers has run a transaction that its queue never showed, although that was being read. */
const isUnqueued = Effect.fnUntraced(function* (chain: Chain, draft: Draft) {
  if (!isOneOf(BY_OWNERS, draft)) return false
  const safe = contractOf(draft)!
  const shown = yield* (yield* ShownInQueue)(safe)
  if (shown === undefined || shown.has(argumentsOf(draft)[0] as string)) return false
  // The remark must not hold the event up. No queue was seen before nonce 0.
  const nonce = yield* Effect.orElseSucceed(nonceOf(chain, safe, draft.block), () => 0n)
  return (shown.thresholdBefore(nonce) ?? 0n) > 1n
})

/**
 * Whether an address has the code of MultiSend. It reads before the block, because code that a transaction creates can
 * be replaced afterwards.
 */
const isMultiSend = ({ nodes }: Chain, address: string, { number }: BlockId) =>
  nodes
    .use(({ client }) => client.batch([{ method: "eth_getCode", params: [address, toQuantity(number - 1)] }]), {
      from: number - 1,
    })
    .pipe(
      Effect.map(([answer]) => Result.getOrNull(answer!)),
      Effect.map((code) => typeof code === "string" && areDigits(code, 2) && isMultiSendCode(address, code)),
    )

/** Unpacks the calls that a contract makes, and adds the token of each. */
export const completeCalls = Effect.fnUntraced(function* (
  chain: Chain,
  caller: string,
  block: BlockId,
  packed: ReadonlyArray<ContractCall>,
) {
  const multiSends = new Set(MULTI_SENDS)
  const asked = new Set(MULTI_SENDS)
  let calls = unpack(packed, caller, multiSends)
  for (let codes = 0; codes < MAX_CODES; codes++) {
    const batch = calls.find((call) => looksLikeBatch(call) && !asked.has(call.to))
    if (batch === undefined) break
    asked.add(batch.to)
    if (yield* isMultiSend(chain, batch.to, block)) calls = unpack(packed, caller, multiSends.add(batch.to))
  }
  const named = new Set(calls.flatMap((call) => tokenOfCall(call) ?? []))
  const { tokens } = yield* chain.tokens.read(new Set(named.values().take(MAX_TOKENS)), block)
  return calls.map((call) => ({ ...call, token: tokens.get(tokenOfCall(call) ?? "") ?? NO_TOKEN }))
})

/** Finds what Safes ran in the transactions of one block's events, by the hash of the transaction. */
const executionsIn = Effect.fnUntraced(function* ({ nodes }: Chain, ofBlock: ReadonlyArray<Draft>) {
  const known = ofBlock.filter((draft) => isExecution(draft) && textAt(draft, "transaction.input") !== null)
  const byHash = new Map(known.map((draft) => [textAt(draft, "transaction.hash")!, draft]))
  const executions = new Map<string | null, Executions>()
  if (byHash.size === 0) return executions
  const wanted = Array.from(byHash.keys(), (hash) => ({ hash, known: [], filters: [] }))
  const { found } = yield* transactionLogs(nodes, ofBlock[0]!.block, wanted)
  for (const [hash, draft] of byHash) {
    const { from, to, input } = draft.fields["transaction"] as Fields & Omit<Carrier, "logs">
    executions.set(hash, new Executions({ from, to, input, logs: found.get(hash) ?? [] }))
  }
  return executions
})

/**
 * Sets the field `calls` in events: what a timelock or governor announces, or what a Safe has run. What nodes refuse
 * stays null and makes no dead letter: whoever writes a proposal chooses its targets, and could otherwise keep it from
 * being reported.
 */
export const addCalls = (chain: Chain, drafts: ReadonlyArray<Draft>) => {
  const readBlock = Effect.fnUntraced(function* (ofBlock: ReadonlyArray<Draft>) {
    const executions = yield* executionsIn(chain, ofBlock)
    for (const draft of ofBlock) {
      const own = isExecution(draft) ? executions.get(textAt(draft, "transaction.hash")) : undefined
      const calls =
        own === undefined
          ? announcedCalls(textAt(draft, "signature")!, argumentsOf(draft))
          : yield* executedCalls(chain, draft, own)
      draft.fields["calls"] = calls && (yield* completeCalls(chain, contractOf(draft)!, draft.block, calls))
      if (yield* isUnqueued(chain, draft)) draft.fields["unqueued"] = true
    }
    return new Map<Draft, Unread>()
  })
  return Effect.forEach(byBlock(drafts), (ofBlock) => chain.retrying("token", ofBlock, readBlock), {
    concurrency: BLOCKS_AT_ONCE,
    discard: true,
  })
}
