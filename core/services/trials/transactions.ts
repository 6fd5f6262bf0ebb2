import { Effect, Semaphore } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { NotFound } from "../../definitions/error.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { wordingContextOf } from "../../flow/message/words.ts"
import { namedNetwork } from "../../definitions/watches/names.ts"
import { vocabulariesOn } from "../../definitions/watches/vocabularies.ts"
import { unobserved } from "../../history/backtest/run.ts"
import type { ExplainError } from "../../history/explain/explain.ts"
import { type Explanation, refuse } from "../../history/explain/explanation.ts"
import { reportOf, type TransactionReport } from "../../history/explain/transaction.ts"
import { matchesPage } from "../../history/feed/matches-page.ts"
import { MAX_PAGE } from "../../history/feed/page-size.ts"
import { awaitSlice } from "../../history/feed/time-slices.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { SourceRefused, SourceUnavailable } from "../../plugin/contract/error.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Storage } from "../../storage/storage.ts"
import type { Explain } from "./explain.ts"

export interface MonitorVerdict {
  readonly monitor: string
  readonly title: string
  readonly explanations: ReadonlyArray<Explanation>
  /** Why there are no explanations. */
  readonly problem: string | null
}

/** Why each monitor did or did not match a transaction, as `Resources.explainTransaction` returns it. */
export interface MonitorVerdicts {
  /**
   * The monitors of this page: first those with a stored match of the transaction, and otherwise in the order of their
   * ids.
   */
  readonly monitors: ReadonlyArray<MonitorVerdict>
  readonly total: number
  /** The `after` of the next page, if there is one. */
  readonly next: string | null
}

export interface Transactions {
  readonly transaction: (network: string, hash: string) => Effect.Effect<TransactionReport, ExplainError | NotFound>
  readonly explainTransaction: (
    network: string,
    hash: string,
    after?: string,
  ) => Effect.Effect<MonitorVerdicts, ExplainError | NotFound>
}

/** How many transactions are read at once. Further questions wait for their turn. */
const MAX_RUNNING = 4

/** How many monitors are explained per page and at once. They are few, because each reads the block anew. */
const MONITORS = { perPage: 20, atOnce: 2 }

const TIMEOUT_S = 60

const inTime = Effect.timeoutOrElse({
  duration: TIMEOUT_S * 1000,
  orElse: () => Effect.fail(new SourceUnavailable({ reason: `the nodes gave no answer within ${TIMEOUT_S} s` })),
})

export const makeTransactions = Effect.fnUntraced(function* (
  explain: Explain,
): Effect.fn.Return<Transactions, never, Engine | Storage> {
  const { catalog, plugins, secondarySources } = yield* Engine
  const storage = yield* Storage
  const reading = yield* Semaphore.make(MAX_RUNNING)
  const explaining = yield* Semaphore.make(MONITORS.atOnce)

  const definitionsOf = Effect.fnUntraced(function* (id: string) {
    const network = catalog.networks.get(id)?.definition
    if (network === undefined)
      return yield* new NotFound({ resource: `network "${id}"`, known: [...catalog.networks.keys()] })
    const all = Array.from(catalog.monitors.values(), ({ stored }) => stored.definition)
    return { network, monitors: all.filter((monitor) => monitor.network === id) }
  })

  const read = Effect.fnUntraced(function* (id: string, hash: string) {
    const { network, monitors } = yield* definitionsOf(id)
    const { transaction } = yield* secondarySources.build(network)
    if (transaction === undefined)
      return yield* new SourceRefused({
        reason: `network "${id}" uses ${network.module}, which cannot look up transactions`,
      })
    const origin = { network: namedNetwork(catalog, id), source: pluginOfNetwork(plugins, network) }
    const book = wordingContextOf({ ...origin, vocabularyOf: vocabulariesOn(catalog.watches, id) })
    const selectors = yield* Effect.forEach(monitors, (monitor) =>
      Effect.map(awaitSlice, () => wordingContextOf({ ...origin, monitor }).selector),
    )
    const facts = yield* transaction(pastedId(hash), {
      nameOf: book.nameOf,
      vocabularyOf: book.vocabularyOf,
      selectors: selectors.filter(Boolean),
    })
    return facts._tag === "Malformed" ? yield* refuse("hash", `expected ${facts.expected}`) : reportOf(facts, book)
  })

  /**
   * The monitors with a stored match of a transaction. If the feed cannot be searched, it returns none, which only
   * changes the order of the verdicts.
   */
  const matchedBy = (network: string, search: string) =>
    matchesPage({ network, search, last: MAX_PAGE }, catalog.monitors).pipe(
      Effect.map(({ items }) => new Set(items.map(({ match }) => match.monitor))),
      Effect.orElseSucceed(() => new Set<string>()),
      Effect.provideService(Storage, storage),
    )

  const verdictOf = (
    { id: monitor, title = monitor }: MonitorDefinition,
    transaction: string,
  ): Effect.Effect<MonitorVerdict> =>
    explain(monitor, { transaction }).pipe(
      explaining.withPermits(1),
      inTime,
      Effect.match({
        onSuccess: (explanations) => ({ monitor, title, explanations, problem: null }),
        onFailure: ({ message }) => ({ monitor, title, explanations: [], problem: message }),
      }),
    )

  return {
    transaction: (network, hash) => read(network, hash).pipe(Effect.scoped, unobserved, reading.withPermits(1), inTime),
    explainTransaction: Effect.fnUntraced(function* (network: string, hash: string, after: string = "") {
      const { monitors: all } = yield* definitionsOf(network)
      const matched = yield* matchedBy(network, pastedId(hash))
      const placeOf = (id: string) => `${matched.has(id) ? 0 : 1}${id}`
      const rest = all
        .filter(({ id }) => after === "" || placeOf(id) > placeOf(after))
        .toSorted((a, b) => (placeOf(a.id) < placeOf(b.id) ? -1 : 1))
      const page = rest.slice(0, MONITORS.perPage)
      const monitors = yield* Effect.forEach(page, (one) => verdictOf(one, pastedId(hash)), {
        concurrency: "unbounded",
      })
      return { monitors, total: all.length, next: rest.length > page.length ? page.at(-1)!.id : null }
    }),
  }
})
