/*
 * Runs a call with `eth_simulateV1`, and reads state afterwards. The node keeps nothing of it, and nothing is signed.
 *
 * The method tells no changes of storage, so the reads are made inside it, by the code of shared calls. It has three blocks:
 * the call, the getters and balances, and the slots. Slots come last, because they are read by replacing their contracts'
 * code. The readings from before are those of the same request without the call, so what changes with time alone is equal.
 *
 * A part that fails never erases what the rest shows. A call that reverts today may succeed in its time, or once it has
 * the votes. So the calls that succeed count, and one that reverts is replaced by the calls inside it in a further attempt.
 */
import { BigInt as BigInts, Clock, Effect, Result, Schema } from "effect"
import { encodeAbiParameters, keccak256, parseAbiParameters, toHex } from "viem/utils"
import type { Hex } from "viem"
import type { Chain } from "../../reading/chain.ts"
import { SLOT_CODE } from "../../reading/state/calls.ts"
import { lacksState } from "../../reading/state/refusals.ts"
import { GOES_ALONE, isSlot, SHARED_CODE, sharedInput, sharedOutput } from "../../reading/state/shared-call.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import type { ContractCall } from "../../wire/calls/announced.ts"
import { selectorOf } from "../../wire/calls/arguments.ts"
import { partsOf, unpackPresumed } from "../../wire/calls/batches.ts"
import { FROM_MODULE } from "../../wire/calls/safe.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import { toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"
import { timeOfOperation, waysToRun } from "../access-manager.ts"
import type { Answers } from "./losses.ts"
import type { NotRun } from "../../selectors/verdict.ts"
import type { WaitingCall } from "../waiting-call.ts"

/** An address without a known key or code. It makes the reads, and runs a Safe's transaction. */
const RUNNER = `0x${"b10c".repeat(10)}`

const ONE = `0x${"1".padStart(64, "0")}`

/** Where a Safe notes that `RUNNER` is one of its modules. Their mapping is in slot 1 of every version. */
const RUNNER_SLOT = keccak256(`${addressTopic(RUNNER)}${ONE.slice(2)}` as Hex)

/** The answers of so many reads fit into the output of one shared call. */
const READS_PER_CALL = 250

/** geth's limit on the calls of one block. */
const MAX_CALLS = 5_000

/** How often the calls that revert are replaced by their parts. Decoding looks as deep. */
const MAX_SPLITS = 4

const MAX_NODES = 3

/** The next node is asked this long after the one before, unless that has answered. */
const NEXT_NODE_MS = 1_000

/** A node that was too slow this often in a row is not asked for a while, so that many calls do not each wait for it. */
const RESTING = { after: 2, ms: 60_000 }

const INSUFFICIENT_FUNDS = -38014

const hex = (pattern: RegExp) => Schema.String.check(Schema.isPattern(pattern))
const Bytes = hex(/^0x[0-9a-fA-F]*$/)

const SimulatedLog = Schema.Struct({
  address: hex(/^0x[0-9a-fA-F]{40}$/),
  topics: Schema.Array(hex(/^0x[0-9a-fA-F]{64}$/)),
  data: Bytes,
})

const Blocks = Schema.Array(
  Schema.Struct({
    calls: Schema.Array(
      Schema.Union([
        Schema.Struct({ status: Schema.Literal("0x1"), returnData: Bytes, logs: Schema.Array(SimulatedLog) }),
        Schema.Struct({ status: Schema.Literal("0x0") }),
      ]),
    ),
  }),
)

interface SimulatedBlock {
  readonly blockOverrides?: object
  readonly stateOverrides?: object
  readonly calls: ReadonlyArray<object>
}

/** A waiting call, or one that is made up to show what a waiting call leads to. */
export interface SimulatedCall extends WaitingCall {
  /** The time at which it is run, and the transactions that queue it in a block before. */
  readonly later?: { readonly time: number; readonly queueing: ReadonlyArray<object> }
}

const throughModule = (module: string, safe: string, { via, to, value, input }: ContractCall) => {
  const types = parseAbiParameters("address, uint256, bytes, uint8")
  const args = encodeAbiParameters(types, [to as Hex, value, input as Hex, via === "delegatecall" ? 1 : 0])
  return { from: module, to: safe, input: selectorOf(FROM_MODULE[0]!) + args.slice(2) }
}

/**
 * Returns the module that asks a Safe for a call, or null if its maker sends it directly. A Safe's own transaction is run as
 * that of a module, which needs neither signatures nor its turn. A lowered threshold would do too, but would hide a change
 * of the threshold.
 */
const moduleFor = ({ execution }: WaitingCall, { via, through }: ContractCall): string | null => {
  if (through !== null) return via === "delegatecall" ? RUNNER : null
  if (execution.by === "itself") return null
  return execution.by === "module" ? execution.module : RUNNER
}

/** The block in which the calls of a waiting call, or their parts, run. */
const blockOfCalls = (waiting: WaitingCall, made: ReadonlyArray<ContractCall>): SimulatedBlock => {
  const makerOf = ({ through }: ContractCall) => through ?? waiting.executor
  const safes = made.filter((call) => moduleFor(waiting, call) === RUNNER).map(makerOf)
  return {
    ...(safes.length > 0 && {
      stateOverrides: Object.fromEntries(safes.map((safe) => [safe, { stateDiff: { [RUNNER_SLOT]: ONE } }])),
    }),
    calls: made.map((call) => {
      const module = moduleFor(waiting, call)
      if (module !== null) return throughModule(module, makerOf(call), call)
      return { from: makerOf(call), to: call.to, value: `0x${call.value.toString(16)}`, input: call.input }
    }),
  }
}

/**
 * The coin that the executor of a call pays. Whoever runs the call can send it along, so a missing wei must not hide the
 * rest of a batch. It is 0 for a lone payment, which hides nothing, and for more coin than any chain has.
 */
const coinFor = ({ executor, calls }: WaitingCall): bigint => {
  const own = unpackPresumed(calls!, executor).filter(({ via, through }) => via === "call" && through === null)
  const total = BigInts.sumAll(own.map(({ value }) => value))
  return total >= 2n ** 128n || (own.length === 1 && own[0]!.input === "0x") ? 0n : total
}

/** Puts a payment of `RUNNER` before the calls of a block. */
const withPayment = ({ stateOverrides, calls }: SimulatedBlock, to: string, amount: bigint): SimulatedBlock => {
  const value = `0x${amount.toString(16)}`
  return {
    stateOverrides: { ...stateOverrides, [RUNNER]: { balance: value } },
    calls: [{ from: RUNNER, to, value, input: "0x" }, ...calls],
  }
}

/** A block of reads, with the requests that each of its calls answers. */
const blockOfReads = (requests: ReadonlyArray<StateRequest>) => {
  const groups = [...Map.groupBy(requests, (_, i) => Math.floor(i / READS_PER_CALL)).values()]
  const slots = requests.filter(isSlot).map(({ address }) => [address, { code: SLOT_CODE }])
  const block: SimulatedBlock = {
    stateOverrides: { [ZERO_ADDRESS]: { code: SHARED_CODE }, ...Object.fromEntries(slots) },
    calls: groups.map((group) => ({ from: RUNNER, to: ZERO_ADDRESS, input: `0x${sharedInput(group)}` })),
  }
  return { groups, block }
}

/** Sends one request. It goes past `nodes.use`, so that its failure does not count against the node's health. */
const simulateOn = Effect.fnUntraced(function* (
  { node: { client }, parent, call }: Trial,
  ofCalls: SimulatedBlock,
  requests: ReadonlyArray<StateRequest>,
) {
  const reading = [requests.filter((one) => !isSlot(one)), requests.filter(isSlot)].map(blockOfReads)
  const { time, queueing } = call.later ?? { time: timeOfOperation(call), queueing: [] }
  const earlier = queueing.length === 0 ? [] : [{ calls: queueing }]
  const first = time === null ? ofCalls : { ...ofCalls, blockOverrides: { time: toQuantity(time) } }
  const blockStateCalls = [...earlier, first, ...reading.map(({ block }) => block)]
  const params = [{ blockStateCalls, traceTransfers: true, validation: false }, toQuantity(parent)]
  const blocks = yield* client.get(Blocks, { method: "eth_simulateV1", params })
  const malformed = client.failure("malformed", "eth_simulateV1: the answer does not fit the calls")
  if (blockStateCalls.some(({ calls }, i) => blocks[i]?.calls.length !== calls.length)) return yield* malformed
  const answers = new Map<string, string | null>()
  for (const [i, { groups }] of reading.entries())
    for (const [j, group] of groups.entries()) {
      const result = blocks[earlier.length + 1 + i]!.calls[j]!
      // A shared call fails only if the gas is used up. Its reads then stay unanswered.
      const output = result.status === "0x1" ? sharedOutput(result.returnData) : { answers: [] }
      if (output === undefined) return yield* malformed
      for (const [k, answer] of output.answers.slice(0, group.length).entries())
        if (answer !== GOES_ALONE)
          answers.set(group[k]!.key, isSlot(group[k]!) ? (answer?.slice(0, 66) ?? null) : answer)
    }
  return { results: blocks[earlier.length]!.calls, answers }
})

/** What a call did when it was run. */
export interface Run {
  /** Its logs in lower case. Payments of coin are among them. */
  readonly logs: ReadonlyArray<typeof SimulatedLog.Type>
  readonly before: Answers
  readonly after: Answers
}

/** Chooses the reads of a run. It may first run the call without any, to see from its logs what it touches. */
export type ChooseReads = <E>(logs: Effect.Effect<Run["logs"], E>) => Effect.Effect<ReadonlyArray<StateRequest>, E>

/** A waiting call, with the node that runs it and the block after which it does. */
interface Trial {
  readonly node: RpcNode
  readonly parent: number
  readonly call: SimulatedCall
}

/** What one attempt has done. */
type Effects = Omit<Run, "before">

/**
 * Runs calls once, and returns what those did that succeeded, with the others as `failed`.
 *
 * @param supplied the coin that the executor gets first
 */
const attempt = Effect.fnUntraced(function* (
  trial: Trial,
  made: ReadonlyArray<ContractCall>,
  requests: ReadonlyArray<StateRequest>,
  supplied: bigint,
) {
  const { call } = trial
  const block = blockOfCalls(call, made)
  const first = supplied === 0n ? block : withPayment(block, call.executor, supplied)
  const { results: all, answers } = yield* simulateOn(trial, first, requests)
  const results = supplied === 0n ? all : all.slice(1)
  // What is left of the supplied coin is not the executor's, and would hide a loss of its own.
  const received = all[0]?.status === "0x1" ? supplied : 0n
  for (const { kind, address, key } of requests) {
    const balance = kind === "balance" && address.toLowerCase() === call.executor && answers.get(key)
    if (balance && received > 0n) answers.set(key, toHex(BigInts.max(0n, BigInt(balance) - received), { size: 32 }))
  }
  const logs: Array<Run["logs"][number]> = []
  const failed = new Set<ContractCall>()
  for (const [i, result] of results.entries()) {
    // A Safe tells its module by a boolean that the call has reverted.
    if (result.status === "0x0" || (moduleFor(call, made[i]!) !== null && result.returnData !== ONE))
      failed.add(made[i]!)
    else
      for (const { address, topics, data } of result.logs)
        logs.push({
          address: address.toLowerCase(),
          topics: topics.map((topic) => topic.toLowerCase()),
          data: data.toLowerCase(),
        })
  }
  return { logs, after: answers, failed }
})

/**
 * Runs a call, if need be with supplied coin, and fails with `reverts` unless all of it succeeds. Before that it runs as many
 * of its parts as it can, and hands each attempt in which something succeeded to `onPart`.
 */
const runWith = Effect.fnUntraced(function* (
  trial: Trial,
  requests: ReadonlyArray<StateRequest>,
  onPart: (effects: Effects) => Effect.Effect<void, RpcFailure>,
) {
  const { call } = trial
  const coin = coinFor(call)
  let made = call.calls!.filter(({ via }) => via !== "refund")
  let supplied = 0n
  let splits = 0
  while (true) {
    const tried = yield* Effect.catchIf(attempt(trial, made, requests, supplied), lacksCoin, () => Effect.succeed(null))
    if (tried?.failed.size === 0 && splits === 0) return tried
    if (tried !== null && tried.failed.size < made.length) yield* onPart(tried)
    if (supplied < coin) {
      supplied = coin
      continue
    }
    const next = made.flatMap((part) => {
      // A node refuses the whole request for one payment that is not covered.
      if (tried === null) return part.value > 0n && moduleFor(call, part) === null ? [] : [part]
      const inner = tried.failed.has(part) ? partsOf(part, call.executor) : []
      return inner.length > 0 ? inner : [part]
    })
    const isSame = next.length === made.length && next.every((part, i) => part === made[i])
    if (isSame || next.length === 0 || next.length > MAX_CALLS || splits++ === MAX_SPLITS)
      return yield* Effect.fail("reverts" as const)
    made = next
  }
})

/** Like `runWith`, but tries both ways in which an operation of an AccessManager can run. */
const runAnyWay: typeof runWith = (trial, requests, onPart) => {
  const ways = waysToRun(trial.call)
  if (ways === null) return runWith(trial, requests, onPart)
  const runAs = (calls: ReadonlyArray<ContractCall>) =>
    runWith({ ...trial, call: { ...trial.call, calls } }, requests, onPart)
  return runAs(ways[0]).pipe(Effect.catch((failure) => (failure === "reverts" ? runAs(ways[1]) : Effect.fail(failure))))
}

/** Runs a call on one node. The runs of its parts go into `parts` at once, so that no later failure or timeout loses them. */
const runOn = Effect.fnUntraced(function* (trial: Trial, choose: ChooseReads, parts: Array<Run>) {
  const logsOfCall = Effect.suspend(() => {
    const logged: Array<Run["logs"]> = []
    return runAnyWay(trial, [], ({ logs }) => Effect.sync(() => void logged.push(logs))).pipe(
      Effect.map(({ logs }) => logs),
      Effect.catchIf(
        (failure) => failure === "reverts" && logged.length > 0,
        () => Effect.succeed(logged.flat()),
      ),
    )
  })
  const requests = yield* choose(logsOfCall)
  const withoutCall = yield* Effect.cached(simulateOn(trial, { calls: [] }, requests))
  const runOf = ({ logs, after }: Effects) =>
    Effect.map(withoutCall, ({ answers }): Run => ({ logs, after, before: answers }))
  const keep = (effects: Effects) => Effect.map(runOf(effects), (run) => void parts.push(run))
  return yield* runOf(yield* runAnyWay(trial, requests, keep))
})

const lacksCoin = ({ code, said }: RpcFailure): boolean =>
  code === INSUFFICIENT_FUNDS || /insufficient funds|out ?of ?funds/i.test(said?.message ?? "")

const whyNot = (failure: RpcFailure | "reverts"): NotRun => {
  if (failure === "reverts") return failure
  return failure.kind === "unsupported" ? "unsupported" : "failed"
}

/** For each node, how often in a row it was too slow, and when it last was. */
const slowness = new WeakMap<RpcNode, { readonly times: number; readonly at: number }>()

/** The order in which the reasons of several nodes are told. */
const REASONS: ReadonlyArray<NotRun> = ["reverts", "timeout", "failed", "unsupported"]

/** The run of a whole call, or why there is none and the runs of its parts. */
export interface Simulation {
  readonly runs: ReadonlyArray<Run>
  readonly notRun: NotRun | null
}

/** Runs a call on the state after a block, on the first node that can. */
export const simulate = Effect.fnUntraced(function* (
  { nodes }: Chain,
  parent: number,
  call: SimulatedCall,
  choose: ChooseReads,
  withinMs: number,
): Effect.fn.Return<Simulation> {
  if (call.calls === null) return { runs: [], notRun: "unknown" }
  if (call.calls.length > MAX_CALLS) return { runs: [], notRun: "failed" }
  const parts: Array<Run> = []
  const now = yield* Clock.currentTimeMillis
  const isResting = (node: RpcNode) => {
    const { times = 0, at = 0 } = slowness.get(node) ?? {}
    return times >= RESTING.after && now < at + RESTING.ms
  }
  const ready = nodes.ready({})
  const asked = ready.filter((node) => !isResting(node)).slice(0, MAX_NODES)
  const reasons = new Set<NotRun>(ready.some(isResting) ? ["timeout"] : [])
  const ask = Effect.fnUntraced(function* (node: RpcNode, i: number) {
    yield* Effect.sleep(i * NEXT_NODE_MS)
    const result = yield* runOn({ node, parent, call }, choose, parts).pipe(
      // A node that has dropped the state of an old block still has that of its head.
      Effect.catchIf(
        (failure) => failure !== "reverts" && lacksState(failure) && node.head > parent,
        () => runOn({ node, parent: node.head, call }, choose, parts),
      ),
      Effect.tapError((failure) =>
        failure === "reverts" ? Effect.void : Effect.logDebug(`a waiting call was not run: ${failure.reason}`),
      ),
      Effect.mapError(whyNot),
      Effect.timeoutOrElse({ duration: withinMs - i * NEXT_NODE_MS, orElse: () => Effect.fail("timeout" as const) }),
      Effect.result,
    )
    const outcome = Result.merge(result)
    if (outcome !== "timeout") slowness.delete(node)
    // A stranger's slow proposals must not keep other calls from being run.
    else if (call.pages !== "never") slowness.set(node, { times: (slowness.get(node)?.times ?? 0) + 1, at: now })
    if (typeof outcome !== "string" || outcome === "reverts") return outcome
    reasons.add(outcome)
    return yield* Effect.fail(outcome)
  })
  const reason = (): NotRun => REASONS.find((one) => reasons.has(one)) ?? "failed"
  const outcome = asked.length === 0 ? reason() : yield* Effect.orElseSucceed(Effect.raceAll(asked.map(ask)), reason)
  return typeof outcome === "string" ? { runs: parts, notRun: outcome } : { runs: [outcome], notRun: null }
})
