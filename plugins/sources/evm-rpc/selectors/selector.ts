import { Schema } from "effect"
import { oncePerObject, type Problem, type SelectorDescription } from "../../../../core/plugin/index.ts"
import { blockDescription, BlockSelector, type WatchedBlocks } from "./block.ts"
import { CallSelector, describeCalls, readCalls, type WatchedCalls } from "./call.ts"
import { describeDetails, includeKey, logsKey, readsKey } from "./details.ts"
import { describeEvents, EventSelector, readEvents, type WatchedEvents } from "./event.ts"
import { describeFactory } from "./factory.ts"
import { describeLists } from "./addresses-and-lists.ts"
import { NativeTransferSelector, readTransfers, transferDescription, type WatchedTransfers } from "./native-transfer.ts"
import { describePayment, includesPayment } from "./payment.ts"
import { peersOf, pluginsOf, wordingKeysOf } from "./reads/read.ts"
import { describeState, readStateSelector, StateSelector, type WatchedState } from "./state.ts"
import type { WatchedTransactions } from "./transaction.ts"
import { describeTransactions, readTransactionSelector, TransactionSelector } from "./transaction.ts"

/** What a monitor looks for. */
export const Selector = Schema.Union([
  Schema.Struct({ ...EventSelector.fields, ...includeKey, ...readsKey, ...logsKey }),
  Schema.Struct({ ...CallSelector.fields, ...includeKey, ...readsKey, ...logsKey }),
  Schema.Struct({ ...TransactionSelector.fields, ...includeKey, ...readsKey }),
  BlockSelector,
  Schema.Struct({ ...NativeTransferSelector.fields, ...includeKey, ...readsKey }),
  StateSelector,
])
export type Selector = typeof Selector.Type

/** A parsed selector. */
export type Watched =
  | WatchedEvents
  | WatchedCalls
  | WatchedTransactions
  | WatchedBlocks
  | WatchedTransfers
  | WatchedState

/** Parses a selector, or returns all its problems. Every version of the interests reads it again, so the result is kept. */
export const readSelector = oncePerObject(
  (selector: Selector): Watched | { readonly problems: ReadonlyArray<Problem> } => {
    switch (selector.kind) {
      case "event":
        return readEvents(selector)
      case "call":
        return readCalls(selector)
      case "transaction":
        return readTransactionSelector(selector)
      case "block":
        return { kind: "block" }
      case "native_transfer":
        return readTransfers(selector)
      case "state":
        return readStateSelector(selector)
    }
  },
)

export const reportsPayments = (selector: Selector): boolean =>
  selector.kind !== "block" && selector.kind !== "state" && includesPayment(selector)

/** Warns of each indexed string or bytes that a selector, or its factory, seems to give as its hash. */
export const hashWarnings = (selector: Selector): ReadonlyArray<string> => {
  const watched = readSelector(selector)
  const factory = "factory" in watched ? watched.factory : null
  const paths = [
    ...("events" in watched ? watched.events : []).flatMap((event) => event.hashedTwice.map((name) => `args.${name}`)),
    ...(factory?.event.hashedTwice ?? []).map((name) => `factory.args.${name}`),
  ]
  return [...new Set(paths)].map(
    (path) => `${path} looks like a hash, which would be hashed again and never match; give the value itself`,
  )
}

const describe = (watched: Watched): SelectorDescription => {
  switch (watched.kind) {
    case "event":
      return describeEvents(watched)
    case "call":
      return describeCalls(watched)
    case "transaction":
      return describeTransactions(watched)
    case "block":
      return blockDescription
    case "native_transfer":
      return transferDescription
    case "state":
      return describeState(watched)
  }
}

/** Checks a selector and describes the fields of its events. */
export const describeSelector = (
  selector: Selector,
): SelectorDescription | { readonly problems: ReadonlyArray<Problem> } => {
  const watched = readSelector(selector)
  if ("problems" in watched) return describeDetails(selector, watched)
  const factory = "factory" in watched ? watched.factory : null
  const reads = "reads" in selector ? selector.reads : undefined
  const peers = peersOf(reads)
  const wordingKeys = wordingKeysOf(reads)
  const each = "each" in selector && "plugin" in selector.each ? { each: selector.each } : undefined
  const extensions = [...pluginsOf(reads), ...pluginsOf(each, "")]
  const described = {
    ...describe(watched),
    ...describeLists(watched),
    ...(peers.length > 0 && { peers }),
    ...(extensions.length > 0 && { extensions }),
    ...(wordingKeys.length > 0 && { wordingKeys }),
  }
  return describeDetails(selector, describePayment(selector, watched, describeFactory(factory, described)))
}
