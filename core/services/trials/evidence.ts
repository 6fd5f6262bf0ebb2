/*
 * What the chain says of a credit: whether its block stands, whether its transaction was mined again, and whether that makes
 * its payment. `reconcile` and repairs both ask here, so that one never advises what the other refuses.
 */
import { Cache, Effect, Scope } from "effect"
import type { ChainInquiry, Credit, MatchFate, PaymentFate } from "../../actions/repair/parts.ts"
import { type Conflict, NotFound } from "../../definitions/error.ts"
import { areSiblings, mayBeOneChain, namedChainOf } from "../../definitions/moves/chains.ts"
import { blockOrNull } from "../../history/backtest/range.ts"
import { unobserved } from "../../history/backtest/run.ts"
import { confirmationsOn } from "../../model/confirmations.ts"
import { type EventPlace, placeOf } from "../../model/event-place.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../plugin/contract/source.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { fateByHash, fateOn, unsure } from "./fate.ts"

/** What the chain says of a credit whose block's fate is known. */
export interface CreditFate {
  readonly verdict: Exclude<PaymentFate["kind"], "absent"> | "orphaned" | "replaced"
  /** Why its payment does not count as paid, unless its block is the reason. */
  readonly reason: string | null
}

/** Whether a block is on the fork that its network follows, or why the nodes cannot tell. */
export type BlockFate =
  | { readonly stands: boolean; readonly reason: null; readonly credit?: CreditFate }
  | { readonly stands: null; readonly reason: string; readonly credit?: undefined }

export type BlockFates = (
  network: string,
  blocks: ReadonlyArray<Anchor & { readonly credit?: Credit | undefined }>,
  options?: {
    /** Whether a backtest has just found these credits, so that their blocks count as standing while nothing denies a payment. */
    readonly scanned?: boolean
  },
) => Effect.Effect<ReadonlyArray<BlockFate>, Conflict | NotFound | SourceError | StorageError>

/** How far apart two forks of one chain may date a height. The same height of another chain is usually months away. */
const FORK_DRIFT_MS = 3 * 3_600_000

const CHECKS = {
  paid: { kind: "paid", reason: null },
  unpaid: { kind: "disproved", reason: "its transaction has not made this payment, or has made it less often" },
  doubted: {
    kind: "doubted",
    reason: "no node confirms its payment, but their answers may be incomplete; another node in urls may decide it",
  },
} as const satisfies Record<string, PaymentFate>

const unchecked = (reason: string): PaymentFate => ({ kind: "unchecked", reason })

const ABSENT: PaymentFate = { kind: "absent", reason: "its block does not list its transaction" }

/** Asks a source whether a credit's transaction makes its payment in this block. */
const checkIn = Effect.fnUntraced(function* (
  source: Source<unknown>,
  block: Anchor | null,
  { match, equalBefore }: Credit,
  isScanned = false,
): Effect.fn.Return<PaymentFate> {
  if (source.checkPayment === undefined) return unchecked("its source has no checkPayment")
  if (block === null) return unchecked("no node serves the new block of its transaction yet")
  const claim = { block, event: match.event, paymentId: match.payment_id ?? null, equalBefore }
  const fate = yield* Effect.match(source.checkPayment(isScanned ? { ...claim, isScanned } : claim), {
    onSuccess: (check): PaymentFate => CHECKS[check],
    onFailure: ({ reason }) => unchecked(reason),
  })
  if (fate.kind === "paid" || fate.kind === "disproved") return fate
  // The scan has just found the payment, and no receipt or trace denies it. Some nodes hide the chain's own transactions.
  if (isScanned && fate.kind === "unchecked") return fate
  const transaction = placeOf(match.event)?.transaction
  if (transaction == null || source.lacksTransaction === undefined) return fate
  const isAbsent = yield* Effect.orElseSucceed(source.lacksTransaction(block, transaction), () => false)
  return isAbsent ? ABSENT : fate
})

/** Makes the Effect that opens an inquiry. Its sources are built when they are first asked, and end with its scope. */
export const makeOpenEvidence = Effect.gen(function* () {
  const { catalog, plugins, secondarySources } = yield* Engine
  const storage = yield* Storage
  const endOf = (network: string) => Effect.map(storage.anchors(network, Number.MAX_SAFE_INTEGER, 1), ([end]) => end)

  return Effect.gen(function* () {
    const scope = yield* Effect.scope
    const networks = new Map(Array.from(catalog.networks, ([id, { definition }]) => [id, definition]))
    const sources = yield* Cache.make({
      capacity: Infinity,
      lookup: (network: NetworkDefinition) => Scope.provide(secondarySources.build(network), scope),
    })
    const sourceOf = (network: NetworkDefinition) => Cache.get(sources, network)

    const ask = Effect.fnUntraced(
      function* (network: NetworkDefinition, place: EventPlace, depth?: number) {
        const source = yield* sourceOf(network)
        const end = yield* endOf(network.id)
        if (source.askNodes !== undefined) return yield* fateOn(source, end, place, depth)
        const fate = yield* fateByHash(source, end, place)
        return fate.kind === "unsure" ? ({ kind: "unsupported" } as const) : fate
      },
      Effect.catch(({ message }) => Effect.succeed(unsure(message))),
    )

    /** Whether a network reads the chain of a match that names none. On another chain, every match looks like an orphan. */
    const readsChainOf = Effect.fnUntraced(
      function* (network: NetworkDefinition, { match, neighbours }: Credit, place: EventPlace) {
        const hasItsId = network.id === match.network
        // A network cannot change its chain while it holds matches.
        if (hasItsId && (yield* storage.matchById(match.id)) !== null) return true
        for (const landmark of [...(yield* neighbours).flatMap(({ event }) => placeOf(event) ?? []), place])
          if ((yield* ask(network, { ...landmark, transaction: null })).kind === "stands") return true
        const deleted = catalog.seeds.moves.deletedNetworks.get(match.network)
        const isSuccessor =
          deleted === undefined
            ? hasItsId
            : deleted.module === network.module && mayBeOneChain(deleted.chain, namedChainOf(plugins, network))
        if (!isSuccessor || place.time === undefined) return false
        const time = (yield* blockOrNull(yield* sourceOf(network), place.primary))?.time
        return time != null && Math.abs(time - place.time) < FORK_DRIFT_MS
      },
      Effect.orElseSucceed(() => false),
    )

    /** The fate of a replaced block's credit. Its source cannot search, so only a later match shows that it was mined again. */
    const fateOfReplaced = Effect.fnUntraced(function* (
      network: NetworkDefinition,
      credit: Credit,
    ): Effect.fn.Return<MatchFate, Error> {
      for (const id of credit.otherMatches) {
        const stored = yield* storage.matchById(id)
        if (stored?.isRetracted !== false) continue
        const fate = yield* fateOf({ ...credit, match: JSON.parse(stored.payload) as Match, otherMatches: [] })
        if (fate.kind !== "replaced") return fate.kind === "stands" ? { ...fate, kind: "mined_again" } : fate
      }
      return { kind: "replaced", network: network.id }
    })

    const fateOf: ChainInquiry["fateOf"] = Effect.fnUntraced(
      function* (credit, confirmations): Effect.fn.Return<MatchFate, Error> {
        const { match } = credit
        const place = placeOf(match.event)
        if (place === null) return { kind: "unsupported" }
        const own = networks.get(match.network)
        const others = [...networks.values()].filter((network) => network !== own)
        // One network's nodes may lag, so an orphan needs the word of all networks of its chain.
        let witness: NetworkDefinition | undefined
        for (const network of own === undefined ? others : [own, ...others]) {
          if (witness !== undefined && !areSiblings(plugins, witness, network)) continue
          if (place.chain === null && !(yield* readsChainOf(network, credit, place))) continue
          const wanted = confirmationsOn(confirmations, network.id)
          const fate = yield* ask(network, place, typeof wanted === "number" ? wanted : 0)
          switch (fate.kind) {
            case "unsure":
              return unsure(`network "${network.id}": ${fate.reason}`)
            case "stands":
            case "mined_again": {
              const source = yield* sourceOf(network)
              const payment = yield* checkIn(source, fate.block, credit)
              return { kind: fate.kind, network: network.id, payment, isByHash: source.askNodes === undefined }
            }
            case "replaced":
              // A hash alone does not tell a fork from another chain.
              if (network === own || place.chain === null) return yield* fateOfReplaced(network, credit)
              break
            case "unsupported":
              if (network === own) return { kind: "unsupported" }
              break
            case "orphaned":
              witness ??= network
              break
            case "other_chain":
              break
          }
        }
        if (witness !== undefined) return { kind: "orphaned", network: witness.id }
        return unsure(
          place.chain === null
            ? `it names no chain, and no network's nodes confirm another applied match of "${match.network}"; check that a network reads that chain, and that all its nodes answer`
            : `no network reads its chain ${place.chain}; add one`,
        )
      },
      Effect.catch(({ message }) => Effect.succeed(unsure(message))),
    )

    return { networks, sourceOf, endOf, fateOf }
  })
})

const unknown = (reason: string): BlockFate => ({ stands: null, reason })

const known = (
  stands: boolean,
  fate?: { readonly kind: CreditFate["verdict"] | PaymentFate["kind"]; readonly reason?: string | null },
): BlockFate => ({
  stands,
  reason: null,
  ...(fate && { credit: { verdict: fate.kind === "absent" ? "doubted" : fate.kind, reason: fate.reason ?? null } }),
})

/** Makes `Resources.blockFates`. One node on the network's fork shows that a block stands. All else is asked as a repair would. */
export const makeBlockFates = Effect.map(makeOpenEvidence, (open): BlockFates =>
  Effect.fnUntraced(
    function* (id, blocks, { scanned = false } = {}) {
      const { networks, sourceOf, endOf, fateOf } = yield* open
      const network = networks.get(id)
      if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
      const source = yield* sourceOf(network)
      const end = yield* endOf(id)
      const byHash = yield* Cache.make({
        capacity: Infinity,
        lookup: (block: Anchor) => fateByHash(source, end, block),
      })

      const judge = Effect.fnUntraced(function* ({ primary, hash, credit }: (typeof blocks)[number]) {
        const rechecked = scanned && credit ? yield* checkIn(source, { primary, hash }, credit, true) : undefined
        if (rechecked?.kind === "paid" || rechecked?.kind === "unchecked") return known(true, rechecked)
        const first = yield* Cache.get(byHash, { primary, hash })
        if (first.kind === "unsure") return unknown(first.reason)
        if (first.kind === "stands")
          return known(true, rechecked ?? (credit && (yield* checkIn(source, first.block, credit))))
        if (credit === undefined || placeOf(credit.match.event) === null) {
          if (source.askNodes === undefined) return known(false, credit && { kind: "replaced" })
          const fate = yield* fateOn(source, end, { ...first.block, transaction: null, chain: null })
          return fate.kind === "unsure" ? unknown(fate.reason) : known(fate.kind === "stands")
        }
        const fate = yield* fateOf(credit)
        if (fate.kind === "unsure") return unknown(fate.reason)
        if (fate.kind === "unsupported") return unknown("the source does not tell the hash of its block")
        if (fate.kind === "stands") return unknown(`only some nodes have its block, on network "${fate.network}"`)
        return known(false, "payment" in fate ? fate.payment : fate)
      })
      return yield* Effect.forEach(blocks, judge, { concurrency: 4 })
    },
    Effect.scoped,
    unobserved,
  ),
)
