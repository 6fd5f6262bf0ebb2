import type { Fields, Problem, TestEvent } from "../../../../../core/plugin/index.ts"
import { leastOf, madeUp } from "../../../../shared/test-events.ts"
import { paymentMisses } from "../explain/transactions.ts"
import { address, addressMiss, NO_LISTS } from "../explain/words.ts"
import { TraceRouting, TransferRouting } from "../../routing/trace-routing.ts"
import { TransactionRouting } from "../../routing/transaction-routing.ts"
import type { WatchedCalls } from "../../selectors/call.ts"
import type { WatchedTransfers } from "../../selectors/native-transfer.ts"
import { PARTIES, type WatchedTransactions } from "../../selectors/transaction.ts"
import { type Frame, isDelegate, movesValue } from "../../reading/traces/parsing/frames.ts"
import type { RoutedCall } from "../../wire/transactions.ts"
import { chooseItem, itemFields } from "./items.ts"

type Payments = WatchedTransactions | WatchedTransfers

export const someAddress = (role: string): string => `0x${madeUp(role).toString("hex", 0, 20)}`

const PLAIN = { from: someAddress("from"), value: 0n, via: "transaction", status: "success" }

export const callDefaults = (
  { functions, addresses }: WatchedCalls,
  written: unknown,
  problems: Array<Problem>,
): Fields => ({
  ...PLAIN,
  ...itemFields(chooseItem(functions, written, "", problems)),
  to: addresses?.[0] ?? someAddress("to"),
})

export const paymentDefaults = (
  watched: Payments,
  { written, interest, primary }: TestEvent<unknown, unknown>,
): Fields => {
  const wantedAt = (key: "from" | "to" | "involves") => {
    const use = watched.lists?.find(({ path }) => path === key)
    return use === undefined ? (watched[key] ?? []) : interest.lists!(use).members(primary)
  }
  const isCreation =
    watched.kind === "transaction" &&
    (written["to"] === undefined ? watched.creation === true || written["creates"] != null : written["to"] === null)
  const receiver = isCreation ? "creates" : "to"
  const parties: Record<string, string | undefined> = { from: wantedAt("from")[0], [receiver]: wantedAt("to")[0] }
  const involved = wantedAt("involves")
  const isInvolved = PARTIES.some((key) => involved.includes(String(written[key] ?? parties[key]).toLowerCase()))
  const free = [receiver, "from"].find((key) => (written[key] ?? parties[key]) === undefined)
  if (!isInvolved && free !== undefined) parties[free] = involved[0]
  return {
    ...PLAIN,
    from: written["via"] === "withdrawal" ? null : (parties["from"] ?? PLAIN.from),
    [receiver]: parties[receiver] ?? someAddress("to"),
    value: watched.kind === "transaction" ? watched.minValue : leastOf(watched.minValue),
  }
}

const callOf = (fields: Fields, input: string): RoutedCall => ({
  ...(fields as Pick<RoutedCall, "from" | "to" | "value">),
  input,
  hash: "",
  index: 0,
  position: 0,
  call: 0,
})

/** A test's event as an inner call; null unless a contract made it. */
const frameOf = (fields: Fields): Frame | null =>
  [undefined, "transaction", "withdrawal"].includes(fields["via"] as string) ? null : (fields as Frame)

/**
 * Says why the selector would not select a test's call; null if it would. Any address counts as a child of a factory.
 */
export const callMiss = (watched: WatchedCalls, written: unknown, fields: Fields): string | null => {
  const addresses = watched.factory === null ? watched.addresses : null
  const called = chooseItem(watched.functions, written, "", [])
  const interests = [{ id: "", watched: { ...watched, addresses, functions: [called], lists: [] }, children: null }]
  const call = callOf(fields, called.selector4)
  const frame = frameOf(fields)
  const routes =
    frame === null
      ? new TransactionRouting(interests, []).routes(call)?.calls
      : TraceRouting.of(interests, [], [])?.calls(call, isDelegate(frame), 0)
  if (routes?.length) return null
  const elsewhere = addressMiss("address", addresses, call.to, NO_LISTS)
  return elsewhere === null
    ? "it is a delegate call, which needs `delegate: true`"
    : `its \`to\` is ${address(call.to)}, ${elsewhere}`
}

export const paymentMiss = (selected: Payments, fields: Fields): string | null => {
  const watched = { ...selected, lists: [] }
  const call = callOf(fields, "0x")
  const frame = frameOf(fields)
  if (frame !== null && watched.depth !== "any") return "a contract made it, which needs `depth: any`"
  const interests =
    watched.kind === "transaction"
      ? new TransactionRouting([], [{ id: "", watched }]).routes(call)?.interests
      : new TransferRouting([{ id: "", watched }]).interests(call, 0)
  if (!interests?.length) return `it ${paymentMisses(watched, call, NO_LISTS).join("; and it ")}`
  return watched.kind === "native_transfer" && frame !== null && !movesValue(frame)
    ? `a ${frame.via} moves no value`
    : null
}
