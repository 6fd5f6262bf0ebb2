// Finds the payments that a trace may show wrongly, and decides them by how their transaction changed balances.
import { Schema } from "effect"
import type { Transfer } from "../../../routing/trace-routing.ts"
import { byPath, type Frame, isDelegate, movesValue } from "./frames.ts"

/** For the senders and receivers of doubtful payments: the sum of their other payments in the transaction. */
export const Sums = Schema.Record(Schema.String, Schema.BigIntFromString)
export type Sums = typeof Sums.Type

/** How a transaction changed the balance of an address; null if that is unknown. */
export type BalanceChange = (address: string) => bigint | "deleted" | null

/**
 * Whether two payments have the same sender, receiver and value. The receiver of `b` may be unknown, as in a creation.
 */
const isSame = (a: Transfer, b: Transfer): boolean =>
  a.from === b.from && a.to === (b.to ?? a.to) && a.value === b.value

export const isDoubtfulPayment = (frame: Frame): boolean => frame.isDoubtful === true && movesValue(frame)

/**
 * Drops the payments that revm's tracers show twice. Since Cancun, a contract from an earlier transaction that
 * self-destructs to itself changes nothing. For that, those tracers show the transaction's latest payment again,
 * whoever made it. Such a copy is dropped if it names another sender than the contract. Otherwise it looks exactly like
 * a real self-destruct, and is doubtful. `root` is the transaction's own call.
 */
export const withoutCopies = (root: Transfer, frames: ReadonlyArray<Frame>): ReadonlyArray<Frame> => {
  const frameAt = byPath(frames)
  const contractOf = ({ path }: Frame): string | null => {
    if (path.length === 1) return root.to
    const caller = frameAt(path.slice(0, -1))
    if (caller === undefined) return null
    return isDelegate(caller) ? contractOf(caller) : caller.to
  }
  const created = new Set<string>()
  let latest = root
  return frames.flatMap((frame): ReadonlyArray<Frame> => {
    if (frame.via === "create") created.add(frame.to)
    if (!movesValue(frame)) return [frame]
    const mayBeCopy = frame.via === "selfdestruct" && isSame(frame, latest)
    latest = frame
    if (!mayBeCopy) return [frame]
    const contract = contractOf(frame)
    if (contract !== null && contract !== frame.from) return []
    return [contract !== null && created.has(contract) ? frame : { ...frame, isDoubtful: true }]
  })
}

/**
 * Adds up the certain payments of each address that makes or gets a doubtful one. It leaves out the addresses whose
 * balances also change without a payment: the transaction's sender pays its fee, and a contract that is created and
 * destroyed burns what it holds. `own` has the transaction's own calls, and `frames` its inner frames, also those
 * without a value.
 */
export const sumsOf = (own: ReadonlyArray<Transfer>, frames: ReadonlyArray<Frame>): Sums => {
  const sums = new Map<string | null, bigint>()
  for (const { from, to } of frames.filter(isDoubtfulPayment)) sums.set(from, 0n).set(to, 0n)
  const created = new Set(frames.filter(({ via }) => via === "create").map(({ to }) => to))
  for (const { via, from } of frames) if (via === "selfdestruct" && created.has(from)) sums.delete(from)
  for (const { from } of own) sums.delete(from)
  const add = (address: string | null, value: bigint) => {
    if (sums.has(address)) sums.set(address, sums.get(address)! + value)
  }
  for (const { from, to, value } of [...own, ...frames.filter((one) => movesValue(one) && one.isDoubtful !== true)]) {
    add(from, -(value ?? 0n))
    add(to, value ?? 0n)
  }
  return Object.fromEntries(sums)
}

/** Equal doubtful payments, of which between `least` and `most` took effect. */
interface Group {
  readonly frames: ReadonlyArray<Frame>
  least: bigint
  most: bigint
}

/** Narrows the groups that pay or are paid by `address`, which add up to `total`. Returns whether any has changed. */
const narrow = (groups: ReadonlyArray<Group>, address: string, total: bigint): boolean | "contradiction" => {
  // How far the total is from the lowest and the highest that the groups allow.
  let aboveLowest = total
  let belowHighest = -total
  for (const { frames, least, most } of groups) {
    const { to, value } = frames[0]!
    aboveLowest -= to === address ? least * value : -most * value
    belowHighest += to === address ? most * value : -least * value
  }
  if (aboveLowest < 0n || belowHighest < 0n) return "contradiction"
  let hasChanged = false
  for (const group of groups) {
    const { least, most } = group
    const { to, value } = group.frames[0]!
    const [up, down] = to === address ? [aboveLowest, belowHighest] : [belowHighest, aboveLowest]
    if (least + up / value < most) group.most = least + up / value
    if (most - down / value > least) group.least = most - down / value
    if (group.least > group.most) return "contradiction"
    hasChanged ||= group.least !== least || group.most !== most
  }
  return hasChanged
}

/** The frames without the doubtful payments that did not happen. Null unless the balances allow exactly one answer. */
export const withoutFalsePayments = (
  frames: ReadonlyArray<Frame>,
  sums: Sums,
  changeOf: BalanceChange,
): ReadonlyArray<Frame> | null => {
  const equal = Map.groupBy(frames.filter(isDoubtfulPayment), (one) =>
    [one.via, one.from, one.to, one.value, one.input].join(),
  )
  const groups = [...equal.values()].map((same): Group => {
    const most = BigInt(same.length)
    // A self-destruct that deletes its contract is never shown wrongly.
    const isReal = same[0]!.via === "selfdestruct" && changeOf(same[0]!.from) === "deleted"
    return { frames: same, least: isReal ? most : 0n, most }
  })
  const equations = Object.entries(sums).flatMap(([address, sum]) => {
    const change = changeOf(address)
    const own = groups.filter(({ frames: [first] }) => first!.from === address || first!.to === address)
    return typeof change === "bigint" ? [() => narrow(own, address, change - sum)] : []
  })
  for (let hasChanged = true; hasChanged;) {
    const outcomes = new Set(equations.map((apply) => apply()))
    if (outcomes.has("contradiction")) return null
    hasChanged = outcomes.has(true)
  }
  if (groups.some(({ least, most }) => least !== most)) return null
  const unreal = new Set(groups.flatMap((group) => group.frames.slice(Number(group.most))))
  return frames
    .filter((frame) => !unreal.has(frame))
    .map((frame) => {
      const { isDoubtful: _, ...proven } = frame
      return movesValue(frame) ? proven : frame
    })
}
