/* Tries what a new network's node serves, and says what that rules out. The running source learns all this anew. */
import { Effect, Option, Predicate, Result, Schedule } from "effect"
import { evmWord, RETURN_WORD } from "../reading/state/calls.ts"
import { says } from "../rpc/error-patterns.ts"
import { isStatedQuota, mayBeOutage, type RpcFailure } from "../rpc/errors.ts"
import { toQuantity } from "../wire/values.ts"

export type Ask = (method: string, ...params: ReadonlyArray<unknown>) => Effect.Effect<unknown, RpcFailure>

/** The chain, and how the network will read it. */
export interface Intent {
  readonly head: {
    readonly number: number
    readonly hash: string | undefined
    /** The hash of its first transaction, if it has any. */
    readonly transaction: string | undefined
  }
  /** The block time in ms; 0 if it is not known. */
  readonly blockMs: number
  readonly headFirst: boolean
  readonly trustsLogs: boolean
  readonly audits: boolean
  /** The name that the node gives its program; empty if it gives none. */
  readonly client: string
}

/** An address for trial requests. It has no logs and no code, so that answers are small. */
const NOBODY = `0x${"b1".repeat(20)}`
/** A hash for trial requests, which no event and no transaction has. */
const NO_HASH = `0x${"b1".repeat(32)}`

/** How old a block is when the node is asked for its old data: as old as after a night's stop. */
const OLD_MS = 8 * 3_600_000
const LEAST_OLD_BLOCKS = 200
/** The sizes to try while a node refuses a range without naming its limit. */
const RANGES = [1000, 100, 50, 10, 5]
/** The sizes that stay within the history of a node that has no old logs. */
const RECENT_RANGES = RANGES.filter((blocks) => blocks <= 50)
/** How much of the chain's time the trial of speed reads. The node must serve those blocks in less time. */
const REHEARSED_MS = 5000
const MOST_REHEARSED_BLOCKS = 50
const RATE_WAIT_MS = 500
const RATE_RETRIES = 10

const retryTransient = (asked: Effect.Effect<unknown, RpcFailure>) =>
  asked.pipe(
    Effect.retry({ while: mayBeOutage, times: 1 }),
    Effect.retry({ while: isStatedQuota, schedule: Schedule.spaced(RATE_WAIT_MS), times: RATE_RETRIES }),
  )

const isUnclear = (failure: RpcFailure): boolean => isStatedQuota(failure) || mayBeOutage(failure)

/** Whether the node answers a request as it should; null if it gave no clear answer. */
const serves = (asked: Effect.Effect<unknown, RpcFailure>, isRight: (result: unknown) => boolean = Array.isArray) =>
  Effect.match(retryTransient(asked), {
    onSuccess: isRight,
    onFailure: (failure) => (isUnclear(failure) ? null : false),
  })

const logsOf = (ask: Ask, to: number, blocks = 1, filter: object = { address: NOBODY }) =>
  ask("eth_getLogs", { ...filter, fromBlock: toQuantity(to - blocks + 1), toBlock: toQuantity(to) })

/** The most blocks in a request for logs; null if no limit was met. */
const findRange = Effect.fnUntraced(function* (ask: Ask, to: number, hasOldLogs: boolean) {
  let isLimited = false
  for (const blocks of (hasOldLogs ? RANGES : RECENT_RANGES).map((size) => Math.min(size, to))) {
    const answer = yield* Effect.result(retryTransient(logsOf(ask, to, blocks)))
    if (Result.isSuccess(answer) || isUnclear(answer.failure)) return isLimited ? blocks : null
    // dRPC names a limit of 10,000 blocks when it refuses 1,000.
    const named = answer.failure.hint?.blocks
    if (named !== undefined && named < blocks) return named
    isLimited = true
  }
  return 1
})

const TRACER = { tracer: "callTracer", tracerConfig: { onlyTopCall: true } }

const isReplaced = (failure: RpcFailure): boolean => failure.kind !== "unsupported" && says(failure, "noBlock")

/** Whether the node traces the head block, or at least single transactions, as Hardhat does. Null if that is unclear. */
const servesTraces = Effect.fnUntraced(function* (ask: Ask, { number, hash, transaction }: Intent["head"]) {
  const byHash = yield* serves(
    Effect.catchIf(ask("debug_traceBlockByHash", hash, TRACER), isReplaced, () =>
      ask("debug_traceBlockByNumber", "latest", TRACER),
    ),
  )
  if (byHash !== false) return byHash
  const byNumber = yield* serves(ask("trace_block", toQuantity(number)))
  if (byNumber !== false) return byNumber
  if (transaction !== undefined)
    return yield* serves(ask("debug_traceTransaction", transaction, TRACER), Predicate.hasProperty("type"))
  // The head is empty. A node that has the method answers for a made-up transaction that it cannot find that hash.
  return yield* Effect.match(ask("debug_traceTransaction", NO_HASH, TRACER), {
    onSuccess: () => true,
    onFailure: ({ kind, said }) => kind !== "unsupported" && said?.message.includes(NO_HASH) === true,
  })
})

/** Base's public node refuses all logs in the words of a rate limit. A real limit would have hit the earlier calls too. */
const refusesLogs = (failure: RpcFailure): boolean => says(failure, "noLogs")

const tryNode = Effect.fnUntraced(function* (ask: Ask, { head, blockMs }: Intent) {
  // One URL may lead to several machines, of which some lack the newest block.
  const recent = Math.max(0, head.number - 2)
  const depth = Math.max(LEAST_OLD_BLOCKS, blockMs > 0 ? Math.round(OLD_MS / blockMs) : 0)
  const old = Math.min(recent, Math.max(1, head.number - depth))
  const logs = yield* serves(Effect.catchIf(logsOf(ask, recent), refusesLogs, () => Effect.succeed(null)))
  const oldLogs = logs ? yield* serves(logsOf(ask, old)) : undefined
  const code = `0x6001${RETURN_WORD}`
  const [range, served] = yield* Effect.all([
    logs && recent > 1 ? findRange(ask, recent, oldLogs !== false) : Effect.succeed(null),
    Effect.all(
      {
        "logs without an address": logs ? serves(logsOf(ask, recent, 1, { topics: [NO_HASH] })) : Effect.undefined,
        "old state": serves(ask("eth_getBalance", NOBODY, toQuantity(old)), Predicate.isString),
        "state overrides": serves(
          ask("eth_call", { to: NOBODY, data: "0x" }, "latest", { [NOBODY]: { code } }),
          (result) => evmWord(result) !== undefined,
        ),
        "block receipts": serves(ask("eth_getBlockReceipts", toQuantity(recent))),
        // The first block cannot be traced.
        traces: head.number === 0 ? Effect.undefined : servesTraces(ask, head),
      },
      { concurrency: 2 },
    ),
  ])
  return { recent, range, served: { logs, "old logs": oldLogs, ...served } }
})

type NodeTrial = Effect.Success<ReturnType<typeof tryNode>>

/**
 * Whether the node serves the newest seconds of a fast chain in time, when it is asked as the network will ask. A
 * plan's rate shows only in this way.
 */
const keepsUp = (ask: Ask, { blockMs, trustsLogs, audits }: Intent, { recent, range, served }: NodeTrial) => {
  const blocks = blockMs > 0 ? Math.min(MOST_REHEARSED_BLOCKS, recent, Math.floor(REHEARSED_MS / blockMs)) : 0
  if (blocks < 2) return Effect.succeed(true)
  const size = range ?? blocks
  const readsReceipts = served["block receipts"] && (audits || !served.logs || !served["logs without an address"])
  const calls = Array.from({ length: blocks }, (_, age) => [
    ...(trustsLogs ? [] : [ask("eth_getBlockByNumber", toQuantity(recent - age), false)]),
    ...(readsReceipts ? [ask("eth_getBlockReceipts", toQuantity(recent - age))] : []),
    ...(served.logs && age % size === 0 ? [logsOf(ask, recent - age, Math.min(size, blocks - age))] : []),
  ]).flat()
  const untilServed = { while: isStatedQuota, schedule: Schedule.spaced(RATE_WAIT_MS) }
  return Effect.forEach(calls, (call) => Effect.ignore(Effect.retry(call, untilServed)), { concurrency: 8 }).pipe(
    Effect.timeoutOption(REHEARSED_MS),
    Effect.map(Option.isSome),
  )
}

const describe = ({ headFirst, audits, client }: Intent, { range, served }: NodeTrial, isFastEnough: boolean) => {
  const lacks = (what: keyof typeof served) => served[what] === false
  const unclear = Object.entries(served).flatMap(([what, isServed]) => (isServed === null ? [what] : []))
  const withoutLogs = lacks("block receipts") ? "cannot run" : "read the receipts of every block"
  return [
    !isFastEnough &&
      `It cannot keep up with this chain, so ${headFirst ? "alarms will be late and events will be missed" : "the network will fall behind"}. Use another node or plan.`,
    lacks("logs") && `It serves no logs, so monitors of events ${withoutLogs}.`,
    lacks("logs without an address") &&
      `It serves logs only of named contracts, so monitors of events from any contract ${withoutLogs}.`,
    range !== null &&
      `It serves the logs of only ${range} ${range === 1 ? "block" : "blocks"} at once, so catching up is slow and costly.`,
    lacks("old logs") &&
      (headFirst
        ? "It has no old logs, so events during a long stop are missed. New owners, and losses of the native token and of watched tokens, still give an alarm."
        : "It has no old logs, so the network cannot go on after a long stop. Add an archive node."),
    lacks("old state") && "It has no old state, so a change that is undone during a long stop is not seen.",
    lacks("block receipts") && audits && "It serves no block receipts, so its logs cannot be audited.",
    lacks("traces") &&
      `It serves no traces, so internal calls and native token transfers made by contracts are not seen as events.${/^(geth|reth|erigon)\b/i.test(client) ? " If the node is yours, add debug to its --http.api." : ""}`,
    lacks("state overrides") && "It takes no state overrides, so each storage slot costs a call of its own.",
    unclear.length > 0 && `It gave no clear answer when it was asked for ${unclear.join(", ")}.`,
  ].filter(Predicate.isString)
}

/** Returns sentences about what the node rules out, the gravest first, and whether it refuses the receipts of blocks. */
export const findLimits = Effect.fnUntraced(function* (ask: Ask, intent: Intent) {
  const tried = yield* tryNode(ask, intent)
  const limits = describe(intent, tried, yield* keepsUp(ask, intent, tried))
  return { limits, lacksBlockReceipts: tried.served["block receipts"] === false }
})
