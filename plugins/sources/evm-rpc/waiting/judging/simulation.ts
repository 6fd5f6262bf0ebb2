/*
 * Runs a call with `eth_simulateV1`, and reads state afterwards. The node keeps nothing of it, and nothing is signed.
 *
 * The method tells no changes of storage, so the reads are made inside it, by the code of shared calls. It has three blocks:
 * the call, the getters and balances, and the slots. Slots come last, because they are read by replacing their contracts'
 * code. The readings from before are those of the same request without the call, so what changes with time alone is equal.
 */
import { BigInt as BigInts, Clock, Effect, Result, Schema, Struct } from "effect"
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
import { unpackPresumed } from "../../wire/calls/batches.ts"
import { FROM_MODULE } from "../../wire/calls/safe.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import { toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"
import { blocksOfOperation } from "../access-manager.ts"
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

const throughModule = (module: string, safe: string, { via, to, value, input }: ContractCall) => {
  const types = parseAbiParameters("address, uint256, bytes, uint8")
  const args = encodeAbiParameters(types, [to as Hex, value, input as Hex, via === "delegatecall" ? 1 : 0])
  return { from: module, to: safe, input: selectorOf(FROM_MODULE[0]!) + args.slice(2) }
}

/**
 * The block in which a call runs. A Safe's own transaction is run as that of a module, which needs neither signatures nor
 * its turn. A lowered threshold would do too, but would hide a change of the threshold.
 */
const blockOfCall = ({ executor, execution, calls }: WaitingCall): SimulatedBlock => {
  const made = calls!.filter(({ via }) => via !== "refund")
  if (execution.by === "itself")
    return {
      calls: made.map(({ to, value, input }) => ({ from: executor, to, value: `0x${value.toString(16)}`, input })),
    }
  if (execution.by === "module") return { calls: made.map((call) => throughModule(execution.module, executor, call)) }
  return {
    stateOverrides: { [executor]: { stateDiff: { [RUNNER_SLOT]: ONE } } },
    calls: made.map((call) => throughModule(RUNNER, executor, call)),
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
  { client }: RpcNode,
  parent: number,
  first: SimulatedBlock,
  requests: ReadonlyArray<StateRequest>,
) {
  const reading = [requests.filter((one) => !isSlot(one)), requests.filter(isSlot)].map(blockOfReads)
  const blockStateCalls = [first, ...reading.map(({ block }) => block)]
  const params = [{ blockStateCalls, traceTransfers: true, validation: false }, toQuantity(parent)]
  const blocks = yield* client.get(Blocks, { method: "eth_simulateV1", params })
  const malformed = client.failure("malformed", "eth_simulateV1: the answer does not fit the calls")
  if (blockStateCalls.some(({ calls }, i) => blocks[i]?.calls.length !== calls.length)) return yield* malformed
  const answers = new Map<string, string | null>()
  for (const [i, { groups }] of reading.entries())
    for (const [j, group] of groups.entries()) {
      const result = blocks[i + 1]!.calls[j]!
      // A shared call fails only if the gas is used up. Its reads then stay unanswered.
      const output = result.status === "0x1" ? sharedOutput(result.returnData) : { answers: [] }
      if (output === undefined) return yield* malformed
      for (const [k, answer] of output.answers.slice(0, group.length).entries())
        if (answer !== GOES_ALONE)
          answers.set(group[k]!.key, isSlot(group[k]!) ? (answer?.slice(0, 66) ?? null) : answer)
    }
  return { results: blocks[0]!.calls, answers }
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

const runOn = Effect.fnUntraced(function* (node: RpcNode, parent: number, call: WaitingCall, choose: ChooseReads) {
  const [block, otherWay]: readonly [SimulatedBlock, SimulatedBlock?] = blocksOfOperation(call) ?? [blockOfCall(call)]
  const attempt = Effect.fnUntraced(function* (requests: ReadonlyArray<StateRequest>, supplied: bigint, way = block) {
    const first = supplied === 0n ? way : withPayment(way, call.executor, supplied)
    const { results: all, answers } = yield* simulateOn(node, parent, first, requests)
    const results = supplied === 0n ? all : all.slice(1)
    // What is left of the supplied coin is not the executor's, and would hide a loss of its own.
    for (const { kind, address, key } of requests) {
      const balance = kind === "balance" && address.toLowerCase() === call.executor && answers.get(key)
      if (balance && supplied > 0n) answers.set(key, toHex(BigInts.max(0n, BigInt(balance) - supplied), { size: 32 }))
    }
    const logs: Array<Run["logs"][number]> = []
    for (const result of results) {
      // A Safe tells its module by a boolean that the call has reverted.
      if (result.status === "0x0" || (call.execution.by !== "itself" && result.returnData !== ONE))
        return yield* Effect.fail("reverts" as const)
      for (const { address, topics, data } of result.logs)
        logs.push({
          address: address.toLowerCase(),
          topics: topics.map((topic) => topic.toLowerCase()),
          data: data.toLowerCase(),
        })
    }
    return { logs, after: answers }
  })
  const coin = coinFor(call)
  const runWith = (requests: ReadonlyArray<StateRequest>) =>
    Effect.catchIf(
      attempt(requests, 0n),
      (failure) => (coin > 0n || otherWay !== undefined) && whyNot(failure) === "reverts",
      () => attempt(requests, coin, otherWay),
    )
  const requests = yield* choose(Effect.map(runWith([]), ({ logs }) => logs))
  const run = yield* runWith(requests)
  const { answers } = yield* simulateOn(
    node,
    parent,
    { ...Struct.pick(block, ["blockOverrides"]), calls: [] },
    requests,
  )
  return { ...run, before: answers } satisfies Run
})

const whyNot = (failure: RpcFailure | "reverts"): NotRun => {
  if (failure === "reverts" || failure.code === INSUFFICIENT_FUNDS) return "reverts"
  if (/insufficient funds|out ?of ?funds/i.test(failure.said?.message ?? "")) return "reverts"
  return failure.kind === "unsupported" ? "unsupported" : "failed"
}

/** For each node, how often in a row it was too slow, and when it last was. */
const slowness = new WeakMap<RpcNode, { readonly times: number; readonly at: number }>()

/** The order in which the reasons of several nodes are told. */
const REASONS: ReadonlyArray<NotRun> = ["reverts", "timeout", "failed", "unsupported"]

/** Runs a call on the state after a block, on the first node that can. The result is the run, or why there is none. */
export const simulate = Effect.fnUntraced(function* (
  { nodes }: Chain,
  parent: number,
  call: WaitingCall,
  choose: ChooseReads,
  withinMs: number,
): Effect.fn.Return<Run | NotRun> {
  if (call.calls === null) return "unknown"
  if (call.calls.length > MAX_CALLS) return "failed"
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
    const result = yield* runOn(node, parent, call, choose).pipe(
      // A node that has dropped the state of an old block still has that of its head.
      Effect.catchIf(
        (failure) => failure !== "reverts" && lacksState(failure) && node.head > parent,
        () => runOn(node, node.head, call, choose),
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
  return asked.length === 0 ? reason() : yield* Effect.orElseSucceed(Effect.raceAll(asked.map(ask)), reason)
})
