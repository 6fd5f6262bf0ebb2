import { Predicate } from "effect"
import { MalformedAnswer, optionalInteger, readObject, show, toQuantity } from "../../../wire/values.ts"
import type { BalanceChange } from "./ambiguous-payments.ts"
import { optionalHash, type Raw, readList } from "./frames.ts"
import { debugCall, type TraceCall } from "./methods.ts"

/** One way to ask a node how a transaction changed balances. `read` throws `MalformedAnswer`. */
export interface DiffMethod {
  readonly call: (hash: string, block: number) => TraceCall
  readonly read: (answer: unknown, hash: string) => BalanceChange
}

export const readBalance = (value: unknown): bigint => {
  const balance = optionalInteger(value)
  if (balance === null) throw new MalformedAnswer(`a balance should be an exact integer, but is ${show(value)}`)
  return balance
}

const readAccounts = (value: unknown): ReadonlyMap<string, Raw> =>
  new Map(
    Object.entries(readObject(value, "the accounts of a state diff")).map(([address, account]) => [
      address.toLowerCase(),
      readObject(account, "an account of a state diff"),
    ]),
  )

/**
 * Makes the look-up of the balance changes in a state diff. It throws for a diff without accounts, because every
 * transaction changes its sender.
 */
const lookUp = (changes: ReadonlyArray<readonly [string, bigint | "deleted"]>): BalanceChange => {
  if (changes.length === 0) throw new MalformedAnswer("the state diff is empty")
  const byAddress = new Map(changes)
  return (address) => byAddress.get(address) ?? 0n
}

/**
 * Reads the balance changes from a diff of `prestateTracer`. Its `post` has only the fields that changed, and lacks the
 * accounts that were deleted.
 */
const readPrestateDiff = (answer: unknown): BalanceChange => {
  const { pre, post } = readObject(answer, "a state diff")
  const before = readAccounts(pre)
  const after = readAccounts(post)
  return lookUp(
    [...new Set([...before.keys(), ...after.keys()])].map((address) => {
      if (!after.has(address)) return [address, "deleted"]
      const old = before.get(address)?.["balance"] ?? 0
      return [address, readBalance(after.get(address)!["balance"] ?? old) - readBalance(old)]
    }),
  )
}

const readReplayedChange = (balance: unknown): bigint | "deleted" => {
  if (balance === "=") return 0n
  const { "+": added, "-": removed, "*": changed } = readObject(balance, "the change of a balance")
  if (removed !== undefined) return "deleted"
  return Predicate.isObject(changed) ? readBalance(changed["to"]) - readBalance(changed["from"]) : readBalance(added)
}

const readReplay = (answer: unknown): BalanceChange =>
  lookUp(
    [...readAccounts(readObject(answer, "a replayed transaction")["stateDiff"])].map(([address, { balance }]) => [
      address,
      readReplayedChange(balance),
    ]),
  )

export const DIFF_METHODS: ReadonlyArray<DiffMethod> = [
  {
    call: (hash) =>
      debugCall("debug_traceTransaction", hash, { tracer: "prestateTracer", tracerConfig: { diffMode: true } }),
    read: readPrestateDiff,
  },
  { call: (hash) => ({ method: "trace_replayTransaction", params: [hash, ["stateDiff"]] }), read: readReplay },
  {
    call: (_, block) => ({ method: "trace_replayBlockTransactions", params: [toQuantity(block), ["stateDiff"]] }),
    read: (answer, hash) =>
      readReplay(
        readList(answer, "a replayed block").find(
          (one) => Predicate.isObject(one) && optionalHash(one["transactionHash"]) === hash,
        ),
      ),
  },
]
