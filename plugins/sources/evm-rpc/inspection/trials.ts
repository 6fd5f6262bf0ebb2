/* Tries a contract's functions in the name of any sender. The node keeps nothing of it, and nothing is signed. */
import { Effect, Result, Schema } from "effect"
import type { AbiParameter } from "viem"
import { toFunctionSelector } from "viem/utils"
import { SourceRefused, SourceUnavailable } from "../../../../core/plugin/index.ts"
import { executionError, revertData } from "../reading/state/calls.ts"
import { isTransient, type RpcFailure } from "../rpc/errors.ts"
import type { Nodes, RpcNode } from "../rpc/nodes.ts"
import type { Contract } from "./contract.ts"
import { nodesToTry, retryTransient } from "../reading/retry.ts"

/** An account that has no rights anywhere. */
export const STRANGER = `0x${"5717".repeat(10)}`
export const SUCCESS = "success"

const GAS = "0x200000"
const MAX_WORDS = 256
const MAX_NODES = 3

/** Counts the words of some arguments. That many zeros are a valid encoding, in which each list is empty. */
const wordsIn = (parameters: ReadonlyArray<AbiParameter>): number =>
  parameters.reduce((sum, parameter) => {
    const copies = (parameter.type.match(/\d+(?=])/g) ?? []).reduce((product, size) => product * Number(size), 1)
    return sum + copies * ("components" in parameter ? wordsIn(parameter.components) : 1)
  }, 0)

/** Lists the functions that can change a contract, each with a call whose arguments are zeros. */
export const changingFunctionsOf = ({ address, facts }: Contract) =>
  facts.abi.flatMap(({ item, signature, json: { stateMutability, constant } }) => {
    if (item.type !== "function" || stateMutability === "view" || stateMutability === "pure" || constant) return []
    const data = toFunctionSelector(signature) + "0".repeat(64 * Math.min(wordsIn(item.inputs), MAX_WORDS))
    return [{ item, call: { from: STRANGER, to: address.toLowerCase(), data, gas: GAS } }]
  })

export type Trial = ReturnType<typeof changingFunctionsOf>[number]["call"]

/** A way in which a node may answer a trial. */
type Way<A> = (node: RpcNode, call: Trial, overrides?: object) => Effect.Effect<A, RpcFailure>

/** The output of a call, or in a list the data of its revert. */
const Answer = Schema.Union([Schema.String, Schema.Tuple([Schema.String])])
const resultOfError = (error: unknown) => executionError(error) && [revertData(error).toLowerCase()]

const byCall: Way<string> = ({ client }, call, overrides) => {
  const sender = call.from.slice(2)
  const ownName = new RegExp(`${sender}|${Buffer.from(sender).toString("hex")}`, "g")
  const params = overrides ? [call, "latest", overrides] : [call, "latest"]
  return Effect.map(client.get(Answer, { method: "eth_call", params, resultOfError }), (answer) =>
    typeof answer === "string" ? SUCCESS : answer[0].replaceAll(ownName, ""),
  )
}

const Slot = Schema.String.check(Schema.isPattern(/^0x[\da-f]{64}$/i))
const Account = Schema.String.check(Schema.isPattern(/^0x[\da-f]{40}$/i))
const Listed = Schema.Struct({
  accessList: Schema.Array(Schema.Struct({ address: Account, storageKeys: Schema.Array(Slot) })),
})
const Prestate = Schema.Record(Account, Schema.Struct({ storage: Schema.optional(Schema.Record(Slot, Schema.String)) }))

export type Touched = ReadonlyArray<{ readonly address: string; readonly slots: ReadonlyArray<string> }>

const byAccessList: Way<Touched> = ({ client }, call, overrides) => {
  const params = overrides ? [call, "latest", overrides] : [call, "latest"]
  return Effect.map(
    client.get(Listed, { method: "eth_createAccessList", params, resultOfError: executionError }),
    (found) =>
      found.accessList.map(({ address, storageKeys }) => ({ address: address.toLowerCase(), slots: storageKeys })),
  )
}

/** Asks for the list with a funded sender, because geth charges gas here. Some other nodes accept no override. */
const byFundedAccessList: Way<Touched> = (node, call) =>
  byAccessList(node, call, { [call.from]: { balance: `0x${"f".repeat(24)}` } })

const byTrace: Way<Touched> = ({ client }, call) => {
  const params = [call, "latest", { tracer: "prestateTracer", tracerConfig: { disableCode: true } }]
  return Effect.map(client.get(Prestate, { method: "debug_traceCall", params }), (found) =>
    Object.entries(found).map(([address, { storage = {} }]) => ({
      address: address.toLowerCase(),
      slots: Object.keys(storage),
    })),
  )
}

/**
 * Makes trials that share a limit of calls. They go past `nodes.use`, so that a refusal does not count against a node.
 * They fail with `SourceUnavailable` if a later try may succeed, and otherwise with `SourceRefused`.
 */
export const makeTrials = (nodes: Nodes, maxCalls: number) => {
  let calls = 0
  const byFirstWorking = <A>(what: string, ways: ReadonlyArray<Way<A>>) => {
    let left: Array<{ readonly way: Way<A>; readonly node: RpcNode }> | undefined
    const proven = new Set<object>()
    return Effect.fnUntraced(function* (call: Trial, overrides?: object) {
      const tried = (yield* nodesToTry(nodes)).slice(0, MAX_NODES)
      left ??= ways.flatMap((way) => tried.map((node) => ({ way, node })))
      let mayPass = false
      for (let untried = left.length; untried > 0; untried--) {
        if (++calls > maxCalls) return yield* new SourceRefused({ reason: `it takes over ${maxCalls} calls` })
        const first = left[0]!
        const answer = yield* Effect.result(retryTransient(first.way(first.node, call, overrides)))
        if (Result.isSuccess(answer)) {
          proven.add(first)
          return answer.success
        }
        mayPass ||= isTransient(answer.failure)
        left.shift()
        // A way that has worked stays, so that one failure does not end the search at all other contracts.
        if (proven.has(first)) left.push(first)
      }
      const reason = `no node has answered ${what}`
      return yield* mayPass ? new SourceUnavailable({ reason }) : new SourceRefused({ reason })
    })
  }
  return {
    /** Returns `SUCCESS`, or the data of the revert without the sender's address. */
    outcomeOf: byFirstWorking("eth_call with a state override", [byCall]),
    /** Returns the accounts and the storage slots that a call touches, even if it reverts. */
    touchedBy: byFirstWorking("eth_createAccessList or debug_traceCall", [byFundedAccessList, byAccessList, byTrace]),
  }
}
